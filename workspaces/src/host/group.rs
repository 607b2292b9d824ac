//! Plans a group of workspaces: a single one, or the contenders of a race. All members get the same
//! limits, commit and start time, and separate CPUs if there are enough.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use futures_util::FutureExt;
use judging::ids::ContentHash;
use tokio::sync::watch;

use super::Shared;
use super::active_sandbox::{Limits, OWN, pack};
use super::environment::INSTRUCTIONS_FILE;
use super::life::{Beginning, Life};
use super::repository::Repository;
use super::running::Running;
use crate::config::HostConfig;
use crate::link::{Refused, StartOptions};
use crate::profiles::Profile;
use crate::state::{Status, WorkspaceHead};

/// Validates a start order and prepares its workspaces. `turn` spreads groups over the CPUs.
/// `resumed` is the status of an app that the previous process saved.
pub(super) fn plan(
    shared: &Arc<Shared>,
    heads: Vec<WorkspaceHead>,
    options: StartOptions,
    turn: usize,
    resumed: Option<&Status>,
) -> Result<Vec<Life>, Refused> {
    let config = &shared.config;
    let profiles = heads
        .iter()
        .map(|head| profile(shared, head, &options, resumed.is_some()))
        .collect::<Result<Vec<_>, _>>()?;
    if !(1..=config.at_once).contains(&heads.len()) {
        return Err(Refused::Never(format!(
            "this host runs at most {} workspaces concurrently",
            config.at_once
        )));
    }

    let (ttl, limits) = terms(config, &profiles, heads[0].is_app, turn);
    let repository = match resumed {
        None => repository(config, &options, &profiles[0])?,
        Some(_) => None,
    };
    let members = heads.iter().zip(&profiles);
    let archives = members.map(|(head, it)| files(config, head, it, &options));
    let archives = archives.collect::<Result<Vec<_>, _>>()?;
    std::fs::create_dir_all(&config.directory).map_err(|why| {
        Refused::NotNow(format!("failed to create the recordings directory: {why}"))
    })?;

    let is_reusable = repository.is_none() && options.prompt.is_some() && profiles[0].cache;
    let places = Arc::clone(&shared.places)
        .acquire_many_owned(heads.len() as u32)
        .map(|it| it.ok().map(Rc::new))
        .boxed_local()
        .shared();
    let clone = repository.map(|it| {
        let members = heads.iter().map(|it| it.id).collect();
        it.fetch(Arc::clone(shared), members, options.git_ref.clone())
            .map(|it| it.map_err(|why| why.full_message()))
            .boxed_local()
            .shared()
    });
    let line = watch::Sender::new(());
    let life = |((head, profile), (files, limits)): ((WorkspaceHead, _), (Vec<u8>, _))| Life {
        shared: Arc::clone(shared),
        key: is_reusable.then(|| cache_key(&head, &files)),
        running: Running::new(shared, head, profile, &options, resumed),
        is_resumed: resumed.is_some(),
        ttl: options.ttl.unwrap_or(ttl),
        beginning: Some(Beginning {
            places: places.clone(),
            clone: clone.clone(),
            files,
            limits,
            late: line.subscribe(),
            line: line.clone(),
        })
        .into(),
        places: None.into(),
        started: None.into(),
    };
    let members = heads.into_iter().zip(profiles);
    let starts = archives.into_iter();
    Ok(members.zip(starts.zip(limits)).map(life).collect())
}

fn cache_key(head: &WorkspaceHead, files: &[u8]) -> super::cache::Key {
    (
        head.tenant.clone(),
        head.profile.clone(),
        ContentHash::of(files),
    )
}

/// Returns the lifetime and each member's limits. Every value is the minimum over all profiles.
fn terms(
    config: &HostConfig,
    profiles: &[Arc<Profile>],
    is_app: bool,
    turn: usize,
) -> (Duration, Vec<Limits>) {
    let least =
        |of: fn(&Profile) -> u64| profiles.iter().map(|it| of(it)).min().unwrap_or_default();
    let limits = |cpus| Limits {
        memory_bytes: least(|it| it.memory.0).min(config.memory_bytes / profiles.len() as u64),
        processes: least(|it| it.processes.into()) as u32,
        cpus,
    };
    let sets = cpu_sets(
        &config.cpus,
        profiles.len(),
        least(|it| it.cpus as u64) as usize,
        turn,
    );
    let ttl = profiles.iter().map(|it| it.ttl(is_app).0).min();
    (
        ttl.unwrap_or_default(),
        sets.into_iter().map(limits).collect(),
    )
}

/// Selects the repository. One that the profile names does not have to be on the allowlist.
fn repository(
    config: &HostConfig,
    options: &StartOptions,
    profile: &Profile,
) -> Result<Option<Repository>, Refused> {
    match (&options.repository, &profile.repository) {
        (Some(asked), _) => Repository::on_list(asked, &config.repositories).map(Some),
        (None, Some(own)) => Repository::on_list(own, std::slice::from_ref(own)).map(Some),
        (None, None) if options.git_ref.is_some() => {
            Err(Refused::Never("ref needs a repository".to_owned()))
        }
        (None, None) => Ok(None),
    }
}

fn profile(
    shared: &Shared,
    head: &WorkspaceHead,
    options: &StartOptions,
    is_resumed: bool,
) -> Result<Arc<Profile>, Refused> {
    let name = &head.profile;
    match shared.profiles.get(name) {
        // The app then fails, and its owner can download its files.
        None if is_resumed => Ok(Arc::default()),
        None => Err(Refused::Never(format!("there is no profile {name}"))),
        Some(it) if options.ttl > Some(it.max_ttl.0) => Err(Refused::Never(format!(
            "the ttl is too long: the profile {name} allows at most {}",
            it.max_ttl
        ))),
        Some(it) if head.job.is_some() && !it.offer(name, &shared.config).races => Err(
            Refused::Never(format!("the profile {name} cannot be used in a race")),
        ),
        Some(it) if it.instructions_text.is_none() && options.instructions.contains_key(name) => {
            Err(Refused::Never(format!(
                "the profile {name} takes no instructions"
            )))
        }
        Some(it) => Ok(Arc::clone(it)),
    }
}

/// Packs the profile's files, the prompt and the caller's files into an archive to unpack at `/`.
fn files(
    config: &HostConfig,
    head: &WorkspaceHead,
    profile: &Profile,
    options: &StartOptions,
) -> Result<Vec<u8>, Refused> {
    let own = profile.contents.iter().cloned().chain(
        options
            .prompt
            .clone()
            .map(|it| ("prompt".to_owned(), it.into_bytes())),
    );
    let mut all = Vec::from_iter(own.map(|(name, bytes)| (format!("{OWN}/{name}"), bytes)));
    let instructions = options.instructions.get(&head.profile);
    if let Some(text) = instructions.or(profile.instructions_text.as_ref()) {
        all.push((INSTRUCTIONS_FILE.to_owned(), text.clone().into_bytes()));
    }
    if profile.registries {
        all.extend(config.registries.files());
    }
    for (name, content) in &options.files {
        let content = BASE64_STANDARD
            .decode(content)
            .map_err(|_| Refused::Never(format!("the content of {name} is not valid base64")))?;
        all.push((
            format!("{}/{name}", sandboxes::workspace::WORK_DIR),
            content,
        ));
    }
    pack(&all).map_err(|error| Refused::Never(error.to_string()))
}

/// Returns CPU sets of equal size. With fewer CPUs than members, all members share all CPUs.
fn cpu_sets(cpus: &[u32], members: usize, max: usize, turn: usize) -> Vec<Vec<u32>> {
    let each = (cpus.len() / members).min(max);
    let size = if each == 0 { cpus.len() } else { each };
    (0..members)
        .map(|place| {
            cpus.iter()
                .cycle()
                .skip((turn + place) % cpus.len() * each)
                .take(size)
                .copied()
                .collect()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contenders_get_equal_sets_of_cpus() {
        assert_eq!(cpu_sets(&[0, 1], 2, 2, 0), [[0], [1]]);
        assert_eq!(cpu_sets(&[0, 1, 2, 3, 4], 2, 4, 4), [[3, 4], [0, 1]]);
        assert_eq!(cpu_sets(&[0, 1], 3, 2, 1), [[0, 1]; 3]);
    }
}
