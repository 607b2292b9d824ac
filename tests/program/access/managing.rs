//! Operator errors when managing access.

use serde_json::json;

use super::Site;
use crate::common::people::gavel;

fn refusal(site: &Site, line: &str) -> String {
    let output = gavel(line).current_dir(site.dir.path()).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn ambiguous_account_commands_are_refused() {
    let site = Site::open(&[]).closed();
    site.admin("user add a/zed");
    site.admin("user add b/zed");
    for (line, message) in [
        ("admin user remove zed", "a/zed or b/zed"),
        ("admin key add --tenant b --user a/zed", "another tenant"),
        (
            "serve --data new --listen 127.0.0.1:0 --set http.trusted_proxies=127.0.0.1",
            "admin init",
        ),
    ] {
        assert!(refusal(&site, line).contains(message), "{line}");
    }
    for (list, message) in [
        ("name,team\nq1,\"t1\nq2,t2\n", "quote"),
        ("name,team,Team\nq1,t1,t2\n", "twice"),
        ("username,name\nq1,Newts\n,Otters\n", "account 2"),
    ] {
        site.file("list.csv", list);
        assert!(
            refusal(&site, "admin user import list.csv").contains(message),
            "{list}"
        );
    }
    site.admin("user set a/zed --judge-of open");
    assert_eq!(site.who("password a/zed").role(site.url()), "judge");
}

#[test]
fn a_patch_of_an_account_or_of_retention_leaves_the_other_fields() {
    let site = Site::open(&["pools.judging=false"]).closed();
    let operator = site.who("user add operator/olga --role operator");
    site.admin("user add a/zed");
    let user = [
        json!({"role": "judge", "team": "otters", "judgeOf": ["open"]}),
        json!({"role": "user", "team": "newts", "judgeOf": ["past"]}),
    ];
    let periods = [
        json!({"practice": "1d", "contests": "2d", "outputs": "3d"}),
        json!({"practice": "forever", "contests": "forever", "outputs": "forever"}),
    ];
    for (path, part, [old, new]) in [
        ("users/a/zed", "", user),
        ("tenants/a/retention", "/tenants/0/periods", periods),
    ] {
        let request = format!("PATCH /api/v1/admin/{path}");
        let fields = new.as_object().unwrap();
        for (field, value) in fields {
            let [mut expected, found] = [old.clone(), json!({field: value})].map(|body| {
                let response = operator.send(site.url(), &request, &body);
                assert_eq!(response.status, 200, "{response:?}");
                response.json().pointer(part).unwrap().clone()
            });
            expected[field] = value.clone();
            assert!(
                fields.keys().all(|it| found[it] == expected[it]),
                "{field}: {found}"
            );
            assert_eq!(found["warnings"].is_array(), field == "role");
        }
    }
}
