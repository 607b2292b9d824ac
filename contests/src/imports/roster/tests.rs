//! Tests of how rows are matched with teams and accounts.

use std::sync::Arc;

use super::*;

/// Imports a sheet, and returns `id=login` for each account. A new login is the team's id.
fn load(known: &mut ExistingRoster, text: &str) -> Result<Vec<String>, String> {
    let import = Import::of_sheet(text.as_bytes(), &SheetLayout::default(), known);
    import.notes.check()?;
    let bodies = import.teams.into_iter().map(|it| it.body).collect();
    TeamBody::apply_all(bodies, &mut known.teams).map_err(|it| it.to_string())?;
    let mut all = Vec::new();
    for account in import.accounts {
        if let AccountKind::Team(id) = account.kind {
            let login = account.login.unwrap_or(id.clone());
            all.push(format!("{id}={login}"));
            if !known.without_accounts {
                known
                    .logins
                    .entry(id.as_str().into())
                    .or_default()
                    .insert(login);
            }
        }
    }
    all.sort();
    Ok(all)
}

fn after(text: &str) -> ExistingRoster {
    let mut known = ExistingRoster::default();
    load(&mut known, text).unwrap();
    known
}

/// Returns an empty contest whose tenant has another one with this sheet.
fn beside(text: &str) -> ExistingRoster {
    let other = after(text);
    let teams = other
        .teams
        .iter()
        .map(|it| (Arc::clone(it), other.logins[&it.id].clone()));
    ExistingRoster {
        elsewhere: teams.collect(),
        ..ExistingRoster::default()
    }
}

fn check(mut known: ExistingRoster, text: &str, expected: &str) {
    let found = load(&mut known, text).map_or_else(|error| error, |it| it.join(" "));
    assert!(found.contains(expected), "{text:?}: {found}");
}

#[test]
fn the_order_of_rows_changes_nothing() {
    for text in [
        "Team,School\nC++,\nC#,\n火,\n水,\nOwls,Kessel\nOwls,Miramar",
        "Student,Login\nSam,s1\nKim,s2\nSam,s3",
        "Name;Vorname\nMeier;Ada\nMeier;Bob",
        "First name,Last name,ID number\nSam,Lee,1\nSam,Lee,27/2",
        "Team,ICPC ID\nOwls,1\nOwls,2",
    ] {
        let mut lines = Vec::from_iter(text.lines());
        lines[1..].reverse();
        for without_accounts in [false, true] {
            let mut known = ExistingRoster {
                without_accounts,
                ..ExistingRoster::default()
            };
            let first = load(&mut known, text).unwrap();
            for mut known in [known, ExistingRoster::default(), beside(text)] {
                assert_eq!(load(&mut known, &lines.join("\n")).unwrap(), first);
                assert_eq!(known.teams.len(), lines.len() - 1, "{text}");
            }
        }
    }
}

#[test]
fn people_are_matched_by_login_or_by_name_and_organisation() {
    let sam = "Name,Login\nSam,s1";
    let owls = "Team,School,Login\nOwls,North,n";
    check(after(sam), "Name,Login\nSamuel,s1", "sam=s1");
    check(after(sam), "Name,Login\nSam,s2", "sam-");
    check(after("Team,Login\nBär,b"), "Team\nＢa\u{308}r", "bar=b");
    check(after(owls), "Team\nOWLS", "owls=n");
    check(after(owls), "Team,School\nOwls,South", "=owls-");
    check(after(owls), "Team,School,Login\nOwls,Nord,n", "owls=n");
    check(beside(owls), "ID,Team,School\n7,Owls,North", "7=n");
    check(beside(owls), "Team,School\nOwls,South", "owls=owls");
    let mut tenant_wide = beside(owls);
    tenant_wide.logins = after(owls).logins;
    check(tenant_wide, "Team,School\nOwls,South", "=owls-");
    let coached = load(
        &mut ExistingRoster::default(),
        "Team,Login,Role\nA,c,Coach\nA,m,Contestant",
    );
    assert_eq!(coached.unwrap(), ["a=m"]);
}

#[test]
fn ambiguous_rows_are_refused() {
    let two = "Team,School\nOwls,North\nOwls,South";
    check(
        ExistingRoster::default(),
        "Name\nSam\nSam",
        "row 2 has the same name",
    );
    check(
        ExistingRoster::default(),
        "Team,School\nA,North\nA,",
        "row 2 has the same name",
    );
    for id in ["1.001E+03", "1,001", "1001.0", "-", "N/A", "#DIV/0!"] {
        check(
            ExistingRoster::default(),
            &format!("Name;Student ID\nSam;{id}"),
            "enter it as plain text",
        );
    }
    check(after(two), "Team\nOwls", "it fits the teams");
    check(after("Team\nOwls"), two, "fits the team owls too");
    check(
        beside("Name,Login\nSam,s1\nSam,s2"),
        "Name\nSam",
        "different accounts",
    );
}

#[test]
fn id_of_a_removed_team_is_reused_only_for_the_same_team() {
    let used = || ExistingRoster {
        used: ["owls".into()].into(),
        ..ExistingRoster::default()
    };
    let removed = || {
        let mut known = used();
        known
            .teams
            .record_removals(&after("Team,School\nOwls,North").teams, &known.used);
        known
    };
    check(removed(), "Team,School\nOwls,North", "owls=");
    check(removed(), "Team,School\nOwls,South", "owls-");
    check(
        removed(),
        "ID,Team\nowls,Larks",
        "the removed team Owls of North",
    );
    check(used(), "Team\nOwls", "owls-");
}

#[test]
fn columns_can_be_assigned() {
    let file = b"Wer;Kennung;Room\nOwls;o1;MARKED\n";
    let layout = SheetLayout::new(Some("team,login,password"), None).unwrap();
    let import = Import::of_sheet(file, &layout, &ExistingRoster::default());
    assert_eq!(import.accounts[0].password.as_deref(), Some("MARKED"));
    assert_eq!(import.teams[0].body.location, None);
    assert!(!format!("{:?}", layout.preview(file).unwrap()).contains("MARKED"));
    let bare = SheetLayout::new(Some(",name"), Some(0)).unwrap();
    let import = Import::of_sheet(b"1;Lee, Sam\n2;Kim", &bare, &ExistingRoster::default());
    assert_eq!(import.teams[0].body.name.as_deref(), Some("Lee, Sam"));
    for wrong in ["team,team", "nome"] {
        assert!(SheetLayout::new(Some(wrong), None).is_err());
    }
}

#[test]
fn extra_time_column_is_read_and_invalid_cells_are_reported() {
    let known = after("Team,Extra time,Notes\na,30,#N/A\nb,1h\nc,0:15:00\nd,\ne,0\n");
    let minutes = known
        .teams
        .iter()
        .map(|it| Some(it.extra_time?.as_secs() / 60));
    assert_eq!(
        Vec::from_iter(minutes),
        [Some(30), Some(60), Some(15), None, None]
    );
    for cell in ["30.0", "30,00"] {
        let known = after(&format!("Team;Extra time\na;{cell}\n"));
        let team = known.teams.iter().next().unwrap();
        assert_eq!(team.extra_time.unwrap().as_secs(), 1800);
    }
    for (text, expected) in [
        ("Team,Extra time\na,25%\n", "cell B2"),
        ("Team,Extra time\na,1.000\n", "cell B2"),
        ("Team,Extra time (hours)\na,1\n", "cell B2"),
        (
            "Team,Login,Extra time\na,x,5\na,y,6\n",
            "another extra time",
        ),
        ("Team,Login\n#N/A,x\n", "cell A2"),
        ("Team,Status\na,#REF!\n", "cell B2"),
    ] {
        let error = load(&mut ExistingRoster::default(), text).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    let accounts = crate::imports::accounts::AccountList::of_sheet(b"Name,Password\na,#VALUE!\n");
    assert!(accounts.is_err_and(|it| it.to_string().contains("cell B2")));
}

#[test]
fn a_student_number_is_a_login_and_no_public_id() {
    let sam = "Name,Student ID\nSam,4711";
    check(ExistingRoster::default(), sam, "sam=4711");
    check(after(sam), "Name,Student ID\nSamuel,4711", "sam=4711");
    check(after(sam), "Name,Student ID,Login\nSam,4711,s", "sam=s");
    check(after(sam), "Name,Student ID\nSam,4712", "sam-");
    let mut released = after("ID,Name\n4711,Sam");
    released.logins.clear();
    check(released, sam, "4711=4711");
}

#[test]
fn a_team_that_may_have_been_renamed_gets_a_warning() {
    let known = after("Team\nOwls\nLraks");
    let warnings = |text: &str| {
        let import = Import::of_sheet(text.as_bytes(), &SheetLayout::default(), &known);
        String::from_iter(import.notes.warnings)
    };
    assert!(warnings("Team\nOwls\nLarks").contains("row 3 is a new team, and the team lraks"));
    assert_eq!(warnings("Team\nOwls\nLraks\nNewts"), "");
}
