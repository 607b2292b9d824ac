//! Tests of pool settings.

use super::*;

fn chain(fallback: &[&str]) -> Result<Vec<(&'static str, &'static str)>, String> {
    let pools = Pools {
        fallback: fallback.iter().map(|text| (*text).to_owned()).collect(),
        ..Pools::default()
    };
    let steps = pools.fallback_chain()?;
    Ok(steps
        .iter()
        .map(|step| (step.from.name(), step.to.name()))
        .collect())
}

#[test]
fn fallback_chains_are_parsed_and_invalid_ones_refused() {
    assert_eq!(chain(&[]), Ok(vec![]));
    assert_eq!(
        chain(&["trusted -> microvm->container", "microvm -> container"]),
        Ok(vec![("trusted", "microvm"), ("microvm", "container")])
    );
    for (fallback, expected) in [
        (&["microvm"][..], "not of the form"),
        (&["microvm -> vm"], "unknown pool \"vm\""),
        (
            &["microvm -> container", "microvm -> trusted"],
            "one of them",
        ),
        (&["microvm -> microvm"], "cycle: microvm -> microvm"),
        (
            &["container -> microvm", "microvm -> container"],
            "cycle: container",
        ),
    ] {
        let found = chain(fallback).unwrap_err();
        assert!(found.contains(expected), "{found}");
    }
}

#[test]
fn explicitly_chosen_backend_serves_all_pools() {
    for backend in [
        BackendKind::Native,
        BackendKind::Microvm,
        BackendKind::Trusted,
    ] {
        let mut pools = Pools::default();
        pools.use_only(backend);
        let on: Vec<_> = pools.enabled().map(|(_, pool)| pool.backend).collect();
        assert_eq!(on, [backend]);
        assert_eq!(pools.fallback_chain().unwrap().len(), 2);
        assert_eq!(pools.compiler_pool(), Ok(None));
    }
}

#[test]
fn cpu_demand_per_language_is_parsed() {
    let of = |texts: &[&str]| {
        let cpu_demand = texts.iter().map(|text| (*text).to_owned()).collect();
        let pools = Pools {
            cpu_demand,
            ..Pools::default()
        };
        pools.cpu_demands()
    };
    let demands = of(&["java=1.5", "go = 2"]).unwrap();
    assert_eq!((demands["java"], demands["go"]), (1_500, 2_000));
    assert_eq!(of(&["java"]), None);
}
