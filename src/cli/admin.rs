//! `gavel admin`: what operators do that is no part of serving. Secrets come from files, never from arguments, which everybody may read.

mod archive_file;
mod backup;
mod check;
mod desk;
mod invalid;
mod lists;
mod ownership;
mod progress;
mod show;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;

use self::desk::{Desk, Place};
use crate::service::access::Secret;
use crate::service::access::accounts::{NewRights, NewUser};
use crate::service::access::admin_requests::AdminRequest;
use crate::service::access::keys::NewKey;
use crate::service::access::tenants::TenantView;

/// What to do.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Makes the first operator: from then on everybody has to prove who it is
    Init {
        /// The operator's name
        #[arg(default_value = "admin")]
        name: String,
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        place: Place,
    },
    /// Tenants: platforms or contests, which see nothing of each other
    Tenant(At<Tenant>),
    /// Accounts of people
    User(At<User>),
    /// API keys
    Key(At<Key>),
    /// Sets a new password; the account's sessions end
    Password {
        /// NAME or TENANT/NAME
        login: String,
        #[command(flatten)]
        password: Password,
        #[command(flatten)]
        place: Place,
    },
    /// Messages of other services that could not become submissions
    Invalid {
        #[command(subcommand)]
        command: invalid::Invalid,
    },
    /// Writes one archive of everything that cannot be rebuilt, also while the server runs
    Backup(backup::Backup),
    /// Restores a backup into an empty data directory
    Restore(backup::Restore),
    /// Verifies a data directory or a backup; exits with 1 if it is damaged
    Check(check::Check),
    /// Salvages a damaged store into a new one and lists what is lost; deletes nothing
    Recover(Place),
}

#[derive(clap::Args)]
struct At<C: clap::Subcommand> {
    #[command(subcommand)]
    command: C,
    #[command(flatten)]
    place: Place,
}

#[derive(clap::Args)]
#[group(skip)]
struct Password {
    /// A file with the password, or - for standard input [default: one is made and printed]
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

#[derive(clap::Subcommand)]
enum Tenant {
    /// Lists them
    List,
    /// Makes one
    #[command(alias = "create")]
    Add(TenantView),
    /// Says anew which users of the broker are its own
    Set(TenantView),
    /// Removes one that has no account and no key; its name stays taken
    Remove { name: String },
    /// Gives it what was stored before the first account
    Adopt { name: String },
}

#[derive(clap::Subcommand)]
enum User {
    /// Lists them
    List,
    /// Makes one
    #[command(alias = "create")]
    Add {
        /// NAME or TENANT/NAME
        name: String,
        /// Its tenant [default: operator]
        #[arg(long)]
        tenant: Option<String>,
        #[command(flatten)]
        rights: NewRights,
        #[command(flatten)]
        password: Password,
    },
    /// Makes all accounts of a list, and prints them with their passwords as CSV
    Import {
        /// CSV with a heading, or YAML: name, and optionally tenant, role, team, judge_of, password
        file: PathBuf,
        /// The tenant of those that name none [default: operator]
        #[arg(long)]
        tenant: Option<String>,
    },
    /// Changes what one may
    Set {
        /// NAME or TENANT/NAME
        login: String,
        #[command(flatten)]
        rights: NewRights,
    },
    /// Removes one with its keys
    Remove {
        /// NAME or TENANT/NAME
        login: String,
    },
}

#[derive(clap::Subcommand)]
enum Key {
    /// Lists them
    List,
    /// Makes one and prints its token, once
    #[command(alias = "create")]
    Add {
        #[command(flatten)]
        new: Box<NewKey>,
        /// A file with a token that a site uses already, or - for standard input
        #[arg(long, value_name = "FILE")]
        token_file: Option<PathBuf>,
    },
    /// Revokes one by its id
    #[command(alias = "remove")]
    Revoke { id: String },
}

/// Does it.
///
/// # Errors
/// When the configuration is wrong, the server or the broker cannot be reached, or it is refused.
pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let (place, request) = match args.command {
        Command::Invalid { command } => return invalid::run(&command),
        Command::Backup(backup) => return backup.run(),
        Command::Restore(restore) => return restore.run(),
        Command::Check(check) => return check.run(),
        Command::Recover(place) => return check::recover(&place),
        Command::Init {
            name,
            password,
            place,
        } => (
            place,
            AdminRequest::Init(name, secret(password.password_file)?),
        ),
        Command::Password {
            login,
            password,
            place,
        } => (
            place,
            AdminRequest::SetPassword(login, secret(password.password_file)?),
        ),
        Command::Tenant(at) => (at.place, at.command.request()),
        Command::Key(at) => (at.place, at.command.request()?),
        Command::User(at) => return at.command.run(&at.place),
    };
    give(&place, request)
}

fn give(place: &Place, request: AdminRequest) -> anyhow::Result<ExitCode> {
    let answer = Desk::new(place)?.ask(request.clone())?;
    show::answer(&request, &answer, place);
    Ok(ExitCode::SUCCESS)
}

impl Tenant {
    fn request(self) -> AdminRequest {
        match self {
            Self::List => AdminRequest::Tenants,
            Self::Add(new) => AdminRequest::AddTenant(new),
            Self::Set(new) => AdminRequest::SetTenant(new),
            Self::Remove { name } => AdminRequest::RemoveTenant(name),
            Self::Adopt { name } => AdminRequest::Adopt(name),
        }
    }
}

impl Key {
    fn request(self) -> anyhow::Result<AdminRequest> {
        Ok(match self {
            Self::List => AdminRequest::Keys,
            Self::Add {
                mut new,
                token_file,
            } => {
                new.token = secret(token_file)?;
                AdminRequest::AddKey(*new)
            }
            Self::Revoke { id } => AdminRequest::RevokeKey(id),
        })
    }
}

impl User {
    fn run(self, place: &Place) -> anyhow::Result<ExitCode> {
        let request = match self {
            Self::List => AdminRequest::Users,
            Self::Import { file, tenant } => return lists::import(place, &file, tenant.as_deref()),
            Self::Set { login, rights } => AdminRequest::SetUser(login, rights),
            Self::Remove { login } => AdminRequest::RemoveUser(login),
            Self::Add {
                name,
                tenant,
                rights,
                password,
            } => AdminRequest::AddUser(NewUser {
                name,
                tenant,
                role: rights.role,
                team: rights.team,
                judge_of: rights.judge_of,
                password: secret(password.password_file)?,
            }),
        };
        give(place, request)
    }
}

fn secret(file: Option<PathBuf>) -> anyhow::Result<Option<Secret>> {
    let Some(file) = file else { return Ok(None) };
    let text = if file == Path::new("-") {
        std::io::read_to_string(std::io::stdin())
    } else {
        judging::text::read(&file)
    };
    let text = text.with_context(|| format!("failed to read {}", file.display()))?;
    Ok(Some(Secret(text.trim_end_matches(['\r', '\n']).to_owned())))
}
