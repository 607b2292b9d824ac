//! Tests of the readers, with files in the forms that other systems write.

use super::*;

/// Describes an import in one line for each problem, team and account.
fn lines(import: &Import) -> Vec<String> {
    import.notes.check().unwrap();
    let join = |all: Vec<Option<String>>| Vec::from_iter(all.into_iter().flatten()).join("|");
    let problems = import.problems.iter().map(|problem| {
        let entry = problem.entry.clone();
        let package = problem.package.as_ref();
        let file = package.map(|it| it.file_name().unwrap().display().to_string());
        let limit = problem.time_limit_ms.map(|it| it.to_string());
        join(vec![Some(entry.id), entry.label, entry.rgb, limit, file])
    });
    let teams = import.teams.iter().map(|team| {
        let it = team.body.clone();
        let status = it.status.map(|it| format!("{it:?}"));
        let groups = it.groups.map(|it| it.join("+"));
        let logo = it.logo.map(|_| "logo".into());
        join(vec![
            it.id,
            it.name,
            it.organization,
            groups,
            it.location,
            status,
            logo,
        ])
    });
    let accounts = import.accounts.iter().map(|it| {
        let kind = format!("{:?}", it.kind).replace('"', "");
        join(vec![Some(kind), it.login.clone(), it.password.clone()])
    });
    problems.chain(teams).chain(accounts).collect()
}

fn sheet(text: &str) -> Import {
    Import::of_sheet(
        text.as_bytes(),
        &SheetLayout::default(),
        &ExistingRoster::default(),
    )
}

fn package(files: &[(&str, &[u8])]) -> Import {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files {
        let path = dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }
    Import::of_package(dir.path(), &Overrides::default())
}

const CONTEST: &[u8] = b"id: wf\nname: WF\nstart_time: 2027-06-25T10:00:00+01\nduration: 5:00:00";
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x40\0\0\0\x40";

#[test]
fn a_sheet_yields_teams_and_accounts() {
    let import = sheet(
        "Teams;;\n;;\nNo.;Team Name;University;Room;Seat;Groups;Status;E-mail\n\
         1;Bär  & Co;Kessel;A;4;North, Pupils;guest;a@example.org\nTotal;1",
    );
    let team = "bar-co|Bär & Co|Kessel|North+Pupils|A, 4|Unranked";
    assert_eq!(lines(&import), [team, "Team(bar-co)"]);
    assert_eq!(import.notes.warnings.len(), 3, "{:?}", import.notes);
    assert_eq!(
        lines(&sheet(
            "ID,Team,Login,Role\n007,A,ann,\n007,A,bob,\n,,judy,judge\n,,eve,admin"
        )),
        ["007|A", "Team(007)|ann", "Team(007)|bob", "Judge|judy"]
    );
    assert_eq!(lines(&sheet("Teams\n\nTeam\nOtters\n"))[0], "otters|Otters");
}

#[test]
fn all_errors_are_named_without_passwords() {
    let import = sheet("ID,Team,Password,Hidden\n1,A,MARKED,\n1,B,,\n,,MARKED,\n2,C,,perhaps");
    assert_eq!(
        import.notes.check().unwrap_err(),
        "nothing was imported:\nrow 3: row 2 has the same id\nrow 4: it has no team name\n\
         row 5: hidden must be yes or no"
    );
    for text in ["Otters\nNewts", "Team\n", "Room\n1"] {
        assert!(sheet(text).notes.check().is_err(), "{text}");
    }
    let accounts = b"- {username: a, password: MARKED: [}";
    let broken = package(&[("contest.yaml", CONTEST), ("accounts.yaml", accounts)]);
    let message = broken.notes.check().unwrap_err();
    assert!(message.contains("accounts.yaml") && !message.contains("MARKED"));
}

#[test]
fn the_contest_file_of_domjudge_is_read() {
    let text = "name: Practice\nshort-name: DJ practice\nstart-time: 2027-04-30 10:00:00 \
        Europe/Amsterdam\nduration: '2:00:00.000'\nscoreboard-freeze: '1:30:00'\npenalty-time: 10\n\
        activate_time: '-1:00:00'\nscoreboard_thaw_time: 2027-04-30T13:00:00+02:00\n\
        medals: {enabled: true, gold: 1}\nproblems:\n- {letter: A, short-name: hello, color: '#f70'}";
    let overrides = Overrides {
        start_time: Some("2027-05-01T08:00:00Z".to_owned()),
        ..Overrides::default()
    };
    let import = Import::of_contest_file(text.as_bytes(), &overrides);
    assert_eq!(lines(&import), ["hello|A|#ff7700"]);
    let it = import.contest;
    assert_eq!(
        [it.id, it.duration, it.freeze_time, it.thaw_time].map(Option::unwrap),
        [
            "dj-practice",
            "2:00:00.000",
            "2027-05-01T09:30:00.000Z",
            "2027-05-01T11:00:00.000Z"
        ]
    );
    assert_eq!(
        (it.penalty_minutes, it.medals.unwrap().gold),
        (Some(10), Some(1))
    );
    assert_eq!(
        import.notes.warnings,
        ["contest.yaml: the key \"activate_time\" is ignored"]
    );
}

#[test]
fn a_contest_package_is_read() {
    let import = package(&[
        ("wf/contest.yaml", CONTEST),
        (
            "wf/problems.yaml",
            b"- {id: b, ordinal: 2}\n- {id: a, ordinal: 1, time_limit: 3.5}",
        ),
        ("wf/problems/a/package.zip", b""),
        ("wf/problems/b/problem.yaml", b""),
        (
            "wf/groups.json",
            br#"[{"id": 1, "name": "North"}, {"id": "2", "hidden": true}]"#,
        ),
        (
            "wf/organizations.json",
            br#"[{"id": "k", "name": "K", "formal_name": "Kessel"}]"#,
        ),
        ("wf/organizations/k/logo.64x64.png", PNG),
        (
            "wf/organizations/k/logo.600x600.png",
            &[PNG, &[0; 50_000]].concat(),
        ),
        ("wf/teams/t2/logo.svg", b"<svg/>"),
        (
            "wf/teams.json",
            br#"[{"id": "t1", "name": "One", "organization_id": "k", "group_ids": ["1"],
                  "location": {"x": 1}}, {"id": "t2", "name": "Two", "group_ids": ["2"]}]"#,
        ),
        (
            "wf/accounts.yaml",
            b"- {username: u, password: 01234567, type: team, team_id: t1}\n\
              - {username: live, type: analyst}\n- {username: j, type: judge}",
        ),
    ]);
    let expected = [
        "a|3500|package.zip",
        "b|b",
        "t1|One|Kessel|North|logo",
        "t2|Two|2|Hidden",
        "Team(t1)|u|01234567",
        "Judge|j",
    ];
    assert_eq!(lines(&import), expected);
    assert_eq!(import.notes.warnings.len(), 2, "{:?}", import.notes);
}

#[test]
fn legacy_problemset_and_tsv_files_are_read() {
    let import = package(&[
        ("config/contest.yaml", CONTEST),
        (
            "config/problemset.yaml",
            b"---\nproblems:\n  - letter: A\n    short-name: apl",
        ),
        ("config/apl/problem.yaml", b""),
        ("config/groups.tsv", b"groups\t1\r\n4\tNorth\r\n"),
        (
            "config/teams.tsv",
            b"File_Version\t2\n7\t24\t4\t\"Hoos\tVirginia\tUVA\tUSA\n",
        ),
        (
            "config/accounts.tsv",
            b"accounts\t1\nteam\tHoos\tteam-007\tsecret12\n",
        ),
    ]);
    let expected = [
        "apl|A|apl",
        "7|\"Hoos|Virginia|North",
        "Team(7)|team-007|secret12",
    ];
    assert_eq!(lines(&import), expected);
}

#[test]
fn nothing_outside_of_a_package_is_read() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("package");
    std::fs::create_dir_all(dir.path().join("outside")).unwrap();
    std::fs::create_dir_all(root.join("teams")).unwrap();
    std::fs::write(dir.path().join("outside/logo.png"), PNG).unwrap();
    std::fs::write(dir.path().join("outside/problem.yaml"), "").unwrap();
    std::fs::write(root.join("contest.yaml"), CONTEST).unwrap();
    std::fs::write(root.join("teams.json"), r#"[{"id": "../../outside"}]"#).unwrap();
    std::os::unix::fs::symlink("../outside", root.join("linked")).unwrap();
    let import = Import::of_package(&root, &Overrides::default());
    assert!(import.logos.is_empty() && import.problems.is_empty());
}

#[test]
fn json_list_of_tiny_objects_is_refused_while_it_is_parsed() {
    let list = |item: &str, count| format!("[{}]", vec![item; count].join(","));
    let error = entries::parse("teams.json", &list(r#"{"a":1}"#, 500_000)).unwrap_err();
    assert!(error.contains("too many JSON values"), "{error}");
    let team = r#"{"id":"1","name":"a","group_ids":["g"],"location":{"x":1},
        "photo":[{"href":"a"}],"video":[{"href":"a"}],"backup":[{"href":"a"}]}"#;
    assert!(entries::parse("teams.json", &list(team, 10_000)).is_ok());
}

#[test]
fn team_name_with_a_direction_override_is_refused() {
    let teams = sheet("Team\nOtters\u{202e}gpj\n").teams;
    let bodies = teams.into_iter().map(|it| it.body).collect();
    let error = TeamBody::apply_all(bodies, &mut crate::Teams::default()).unwrap_err();
    assert!(error.to_string().contains("U+202E"), "{error}");
}

#[test]
fn ignored_keys_that_could_change_results_or_secrecy_need_a_waiver() {
    for (line, expected) in [
        ("freeze_duration: 1h", "such as scoreboard_freeze_duration"),
        ("private: true", "such as public"),
        ("show_scoreboard: false", "\"show_scoreboard\" is ignored"),
        ("penalty_minutes: 0", "such as penalty_time"),
        ("maxTries: 3", "write max_tries"),
        ("allow_submit: false", "cannot turn it off"),
        ("languages: cpp, java", "write it as a list"),
        ("duration: 1h", "the first value of duration"),
        ("teams: [{id: a, hiden: true}]", "write hidden"),
        ("problems: [{id: a, memory_limit: 64}]", "\"memory_limit\""),
    ] {
        let text = [CONTEST, b"\n", line.as_bytes()].concat();
        let mut import = Import::of_contest_file(&text, &Overrides::default());
        let message = import.notes.check().unwrap_err();
        assert!(message.contains(expected), "{message}");
        import.notes.waive_ignored();
        assert_eq!(import.notes.check(), Ok(()));
        assert!(import.notes.warnings.concat().contains(expected));
    }
}

#[test]
fn harmless_keys_of_other_systems_are_only_warnings() {
    let more =
        b"\nallow_submit: true\nruntime_as_score_tiebreaker: false\nprint_time_limit: true\n\
        deactivate_time: '+9:00:00'\nwarning_message: x\nyear: 2027\n\
        teams: [{id: a, public_description: x, nationality: NLD}]";
    let import = Import::of_contest_file(&[CONTEST, more].concat(), &Overrides::default());
    assert_eq!(import.notes.check(), Ok(()));
    assert_eq!(import.notes.warnings.len(), 8, "{:?}", import.notes);
}

#[test]
fn misnamed_files_of_a_contest_package_are_refused_with_the_right_name() {
    let listed = [CONTEST, b"\nproblems: [{id: sum}]"].concat();
    for (name, right) in [
        ("Teams.json", "teams.json"),
        ("config/groups.tsv.txt", "groups.tsv"),
        ("account.yml", "accounts.yaml"),
        ("organisations.json", "organizations.json"),
        ("problem_set.yaml", "problemset.yaml"),
        ("Problems/sum/problem.yaml", "problems"),
        ("problems/Sum/problem.yaml", "sum"),
    ] {
        let import = package(&[("contest.yaml", &listed), (name, b"")]);
        let message = import.notes.check().unwrap_err();
        let expected = format!("rename it to {right}\n");
        assert!(message.contains(&expected), "{message}");
    }
    let import = package(&[("wf/Contest.yaml.txt", CONTEST)]);
    let message = import.notes.check().unwrap_err();
    assert!(message.ends_with("to contest.yaml"), "{message}");
}
