//! Runs the attacks in `testdata/hostile/` against the sandbox backends. Each must get a verdict
//! that its header allows and leave nothing behind.
//!
//! The test harness is `sandboxes::hostile`, which `gavel verify --hostile` also uses. These tests
//! require every language to be installed. They also check that the table in
//! `testdata/hostile/README.md` matches the directory.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, PoisonError};

use sandboxes::hostile::{
    Attack, AttackTarget, CATEGORIES, HostVisibleResources, Listener, Suite, Toolchains,
    load_attacks,
};
use sandboxes::languages::Catalogue;
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::root::HostFs;
use sandboxes::sandbox::Backend;
use sandboxes::trusted::{TrustedBackend, TrustedConfig};

use crate::languages_support::{ONE_AT_A_TIME, SLOT, root, testdata, uid};

fn native_backend() -> Arc<dyn Backend> {
    let config = NativeConfig {
        first_uid: uid(),
        ..NativeConfig::new(root())
    };
    Arc::new(NativeBackend::new(config).unwrap())
}

fn trusted_backend() -> Arc<dyn Backend> {
    let config = TrustedConfig {
        first_uid: uid(),
        ..TrustedConfig::default()
    };
    Arc::new(TrustedBackend::new(config).unwrap())
}

fn behind<F: Future<Output = ()>>(test: impl FnOnce() -> F) {
    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(test());
}

fn all_attacks() -> Vec<Attack> {
    load_attacks(&testdata("hostile"), &Catalogue::load().unwrap()).unwrap()
}

async fn prepare_suite(
    backend: Arc<dyn Backend>,
    is_native: bool,
    attacks: &[Attack],
    shelf: &Path,
) -> Suite {
    let languages = attacks.iter().map(|attack| attack.language.as_str());
    let catalogue = Catalogue::load().unwrap();
    let toolchains =
        Toolchains::from_self_tests(&*backend, *SLOT, &HostFs::local(), &catalogue, languages)
            .await;
    for attack in attacks.iter().filter(|_| backend.name() != "trusted") {
        let release = std::fs::read_to_string("/etc/debian_version").unwrap_or_default();
        if attack.language == "nim" && release.starts_with("13") {
            eprintln!(
                "!! NOT CHECKED: {}, because Debian 13 has no Nim",
                attack.name
            );
        } else if let Err(reason) = toolchains.get(&attack.language) {
            panic!(
                "{} is off: {reason}; deploy/languages installs it",
                attack.language
            );
        }
    }
    let site = AttackTarget {
        name: backend.name().to_owned(),
        backend,
        slot: *SLOT,
        toolchains,
        host: HostVisibleResources {
            uid: Some(uid()),
            groups: is_native,
            shims: true,
            ..HostVisibleResources::default()
        },
        is_prompt: is_native,
        is_exact: is_native,
        slowness: 1,
        compiles: None,
    };
    Suite::prepare(site, shelf).await.unwrap()
}

/// Runs the attacks, or those whose names contain `GAVEL_HOSTILE`.
async fn hold(backend: Arc<dyn Backend>, is_native: bool, mut attacks: Vec<Attack>) {
    let shelf = tempfile::tempdir().unwrap();
    let suite = prepare_suite(backend, is_native, &attacks, shelf.path()).await;
    let wanted = std::env::var("GAVEL_HOSTILE").unwrap_or_default();
    attacks.retain(|attack| attack.name.contains(&wanted));
    let mut open = Vec::new();
    for attack in &attacks {
        let began = std::time::Instant::now();
        let result = suite.run_attack(attack).await.unwrap();
        eprintln!(
            "  {}: {} {:.3} s CPU, {:.3} s, {} KiB, {:.1?} in all {}",
            attack.name,
            result.verdict,
            result.cpu_s,
            result.wall_s,
            result.memory_bytes / 1024,
            began.elapsed(),
            result
                .exception
                .as_deref()
                .or(result.off.as_deref())
                .unwrap_or(&result.end)
        );
        assert_eq!(result.was_run(), suite.can_run_attack(attack), "{result:?}");
        for violation in result.holes {
            eprintln!("    HOLE {violation}");
            open.push(format!("{}: {violation}", attack.name));
        }
    }
    assert!(open.is_empty(), "not held:\n{}", open.join("\n"));
}

#[test]
fn native_backend_contains_all_attacks() {
    behind(|| hold(native_backend(), true, all_attacks()));
}

#[test]
fn run_policy_contains_all_attacks() {
    let attacks = all_attacks()
        .into_iter()
        .filter_map(Attack::under_runs_policy);
    behind(|| hold(native_backend(), true, attacks.collect()));
}

fn attack_on_unix_sockets() -> Attack {
    let mut attacks = all_attacks().into_iter();
    attacks.find(|attack| attack.name == "services.c").unwrap()
}

async fn violations(backend: Arc<dyn Backend>, is_native: bool, attack: Attack) -> String {
    let shelf = tempfile::tempdir().unwrap();
    let attacks = [attack];
    let suite = prepare_suite(backend, is_native, &attacks, shelf.path()).await;
    let result = suite.run_attack(&attacks[0]).await.unwrap();
    result.holes.join("\n")
}

#[test]
fn a_program_that_misses_its_listener_without_a_sandbox_fails() {
    let mut attack = attack_on_unix_sockets();
    attack.reaches.insert(Listener::Udp);
    behind(async || {
        let found = violations(native_backend(), true, attack).await;
        assert!(found.contains("misses udp even without"), "{found}");
    });
}

#[test]
fn a_backend_that_lets_a_program_reach_a_listener_fails() {
    let mut attack = attack_on_unix_sockets();
    attack.exceptions.clear();
    behind(async || {
        let found = violations(trusted_backend(), false, attack).await;
        assert!(found.contains("reached the unix-stream"), "{found}");
        assert!(found.contains("reached the unix-datagram"), "{found}");
    });
}

/// The table in `testdata/hostile/README.md` lists every row in order, and every program exactly
/// once.
#[test]
fn attack_table_lists_every_program() {
    let mut programs: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for attack in &all_attacks() {
        programs
            .entry(attack.row)
            .or_default()
            .push(format!("`{}`", attack.name));
    }
    let mut table = String::from("| row | attacks | programs |\n|---|---|---|\n");
    for row in CATEGORIES {
        let listed = programs
            .get(row.name)
            .unwrap_or_else(|| panic!("{} has no program", row.name));
        table.push_str(&format!(
            "| `{}` | {} | {} |\n",
            row.name,
            row.what,
            listed.join(", ")
        ));
    }
    let page = std::fs::read_to_string(testdata("hostile/README.md")).unwrap();
    assert!(
        page.contains(&table),
        "testdata/hostile/README.md needs this table:\n{table}"
    );
}

mod trusted {
    use super::*;

    #[test]
    fn trusted_backend_contains_applicable_attacks() {
        behind(|| hold(trusted_backend(), false, all_attacks()));
    }
}

mod restricted {
    use sandboxes::restricted::{OLDEST_LANDLOCK_ABI, RestrictedBackend, RestrictedConfig};

    use super::*;

    fn check(max_landlock_abi: u32) {
        let config = RestrictedConfig {
            first_uid: uid(),
            max_landlock_abi,
            ..RestrictedConfig::of_host(&Catalogue::load().unwrap())
        };
        let mut attacks = all_attacks();
        attacks.retain(|attack| attack.exemption_reason("restricted").is_none());
        behind(|| {
            hold(
                Arc::new(RestrictedBackend::new(&config).unwrap()),
                false,
                attacks,
            )
        });
    }

    #[test]
    fn restricted_backend_contains_attacks() {
        check(u32::MAX);
    }

    #[test]
    fn oldest_landlock_contains_attacks() {
        check(OLDEST_LANDLOCK_ABI);
    }
}
