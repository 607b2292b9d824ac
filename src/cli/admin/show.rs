//! Output of `gavel admin`. A new token is the only text on standard output, so that scripts can
//! capture it.

use anstream::{eprintln, println};
use comfy_table::Table;
use serde::Serialize;
use serde_json::{Value, json};

use super::client::ServerOptions;
use crate::cli::table::plain;
use crate::client::api::parse;
use gavel_service::access::Secret;
use gavel_service::access::accounts::UserView;
use gavel_service::access::admin_requests::AdminRequest;
use gavel_service::access::keys::KeyView;

/// Prints the response to a request.
pub(super) fn answer(
    request: &AdminRequest,
    answer: &Value,
    place: &ServerOptions,
) -> anyhow::Result<()> {
    if place.json {
        println!("{answer}");
        return Ok(());
    }
    if matches!(
        request,
        AdminRequest::AddUser(_) | AdminRequest::SetUser(..)
    ) {
        for warning in parse::<UserView>(answer)?.warnings {
            eprintln!("warning: {}", plain(&warning));
        }
    }
    match request {
        AdminRequest::Tenants | AdminRequest::AddTenant(_) | AdminRequest::SetTenant(_) => {
            table(answer, &["name", "brokerUsers"])
        }
        AdminRequest::Users | AdminRequest::SetUser(..) => table(
            answer,
            &[
                "login",
                "tenant",
                "role",
                "team",
                "participations",
                "judgeOf",
                "disabled",
            ],
        ),
        AdminRequest::Keys => table(
            answer,
            &["id", "tenant", "name", "role", "scopes", "expiresAt"],
        ),
        AdminRequest::AddUser(_) | AdminRequest::SetPassword(..) => login(&parse(answer)?),
        AdminRequest::Init(..) => {
            login(&parse(answer)?);
            next_steps(place);
        }
        AdminRequest::AddKey(_) => {
            let key: KeyView = parse(answer)?;
            let id = text(&key.id);
            let role = text(&key.role);
            let tenant = text(&key.tenant);
            eprintln!("key {id}: {role} of tenant {tenant}; its token cannot be shown again");
            if let Some(Secret(token)) = key.token {
                println!("{token}");
            }
        }
        AdminRequest::Adopt(name) => {
            println!("data stored before the first account now belongs to {name}")
        }
        AdminRequest::RemoveTenant(name) => {
            println!("{name} is removed");
            eprintln!("Its data is kept. To delete it, repeat this command with --delete-data.");
        }
        AdminRequest::DeleteTenant { name, .. } => {
            println!("{name} is removed, and the server is deleting its data");
        }
        AdminRequest::RemoveUser(name) => {
            println!("{name} is removed")
        }
        AdminRequest::Retention(request) => super::retention::show(request, answer)?,
        AdminRequest::Disk => super::disk::print("Data directory", &parse(answer)?),
        AdminRequest::RevokeKey(id) => println!("{id} is revoked"),
        AdminRequest::Feeds | AdminRequest::AddFeed(_) => table(
            answer,
            &["tenant", "brokerUser", "queue", "maxMessages", "state"],
        ),
        AdminRequest::RemoveFeed(user) => println!("the feed of {user} is removed"),
        AdminRequest::SetDisabled(login, true) => println!("{login} is disabled"),
        AdminRequest::SetDisabled(login, false) => println!("{login} is enabled"),
        AdminRequest::CheckUser(_)
        | AdminRequest::CheckUsers(_)
        | AdminRequest::AddUsers(_)
        | AdminRequest::UnknownTeams(_) => {}
    }
    Ok(())
}

/// Formats a field for a table cell.
pub(super) fn text(value: &impl Serialize) -> String {
    match &json!(value) {
        Value::Array(all) => Vec::from_iter(all.iter().map(text)).join(" "),
        Value::Object(fields) => Vec::from_iter(fields.values().map(text)).join("/"),
        Value::Bool(true) => "yes".to_owned(),
        Value::Number(number) => number.to_string(),
        other => plain(other.as_str().unwrap_or_default()).to_string(),
    }
}

fn login(account: &UserView) {
    println!("name:     {}", text(&account.login));
    if let Some(Secret(password)) = &account.password {
        println!("password: {password}");
    }
}

fn next_steps(place: &ServerOptions) {
    println!(
        "
Authentication is now required for this data directory. Next steps:
  export GAVEL_KEY=$({})  # for gavel submit and watch
  {}  # for each platform
  {}  # its key
  {}  # many accounts at once
To accept other machines, set http.listen = \"0.0.0.0:8080\" and restart the server. For HTTPS, also
set http.tls.certificate and http.tls.key.",
        place.command("key add --role operator"),
        place.command("tenant add NAME"),
        place.command("key add --tenant NAME"),
        place.command("user import users.csv"),
    );
}

fn table(answer: &Value, columns: &[&str]) {
    let mut table = Table::new();
    table.set_header(columns);
    for row in answer
        .as_array()
        .map_or(std::slice::from_ref(answer), Vec::as_slice)
    {
        table.add_row(columns.iter().map(|column| text(&row[column])));
    }
    println!("{table}");
}
