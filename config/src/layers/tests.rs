//! Tests of layer merging and error reporting.

use super::*;

fn sources(
    file: &str,
    environment: &[(&str, &str)],
    flags: &[(&str, &str, &str)],
) -> (tempfile::TempDir, ConfigSources) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("gavel.toml");
    std::fs::write(&path, file).unwrap();
    let own = |text: &&str| (*text).to_owned();
    let sources = ConfigSources {
        file: Some(path),
        environment: environment
            .iter()
            .map(|(name, value)| (own(name), own(value)))
            .collect(),
        flags: flags
            .iter()
            .map(|(flag, key, value)| (own(flag), own(key), own(value)))
            .collect(),
    };
    (dir, sources)
}

#[test]
fn later_layers_win() {
    let file = "[http]\nlisten = '127.0.0.1:1'\nworkers = 1\nmax_connections = 11\n";
    let environment = [
        ("GAVEL_HTTP_LISTEN", "127.0.0.1:2"),
        ("GAVEL_HTTP_WORKERS", "2"),
    ];
    let (_dir, sources) = sources(
        file,
        &environment,
        &[("--listen", "http.listen", "127.0.0.1:3")],
    );
    let config = load(&sources).unwrap();
    assert_eq!(config.http.listen.to_string(), "127.0.0.1:3");
    assert_eq!(config.http.workers, 2);
    assert_eq!(config.http.max_connections, 11);
}

#[test]
fn numeric_looking_names_and_paths_stay_strings() {
    let environment = [("GAVEL_CONTESTS", "007"), ("GAVEL_HTTP_WORKERS", "2")];
    let flags = [
        ("--name", "cluster.name", "0012"),
        ("--data", "paths.data", "true"),
        ("--problems", "paths.problems", "2026,1.10"),
        ("--set", "pools.verified_users", "1e3"),
        ("--set", "http.max_source", "4096"),
    ];
    let (_dir, sources) = sources("", &environment, &flags);
    let config = load(&sources).unwrap();
    assert_eq!(config.cluster.name, "0012");
    assert_eq!(config.paths.data, Path::new("true"));
    assert_eq!(config.paths.problems, ["2026", "1.10"].map(PathBuf::from));
    assert_eq!(config.paths.contests, [PathBuf::from("007")]);
    assert_eq!(config.pools.verified_users, ["1e3"]);
    assert_eq!((config.http.workers, config.http.max_source.0), (2, 4096));
}

#[test]
fn listen_accepts_localhost_and_explains_invalid_addresses() {
    let listen = |address| {
        let (_dir, sources) = sources("", &[], &[("--listen", "http.listen", address)]);
        load(&sources).map(|config| config.http.listen.to_string())
    };
    assert_eq!(listen("localhost:9000").unwrap(), "127.0.0.1:9000");
    assert_eq!(listen("[::1]:9000").unwrap(), "[::1]:9000");
    for address in [
        ":8080",
        "8080",
        "0.0.0.0",
        "judge.example.org:80",
        "localhost",
    ] {
        let refused = listen(address).unwrap_err().to_string();
        assert!(refused.contains("127.0.0.1:8080"), "{refused}");
    }
}

#[test]
fn all_errors_are_reported_at_once_with_key_and_source() {
    let file = "[http]\nworkers = 'many'\nlisen = 'x'\n[shutdown]\ndrain = '5 parsecs'\n";
    let environment = [
        ("GAVEL_HTTP_MAX_CONNECTIONS", "-3"),
        ("GAVEL_NO_SUCH", "1"),
        ("GAVEL_POOLS_CONTAINER_MAX_CONCURRENT", "5000"),
    ];
    let (_dir, sources) = sources(
        file,
        &environment,
        &[("--listen", "http.listen", "nowhere")],
    );
    let ConfigErrors(errors) = load(&sources).unwrap_err();
    let found: Vec<(&str, String)> = errors
        .iter()
        .map(|error| {
            (
                error.key.as_str(),
                error.source.rsplit('/').next().unwrap().to_owned(),
            )
        })
        .collect();
    let expected = [
        ("GAVEL_NO_SUCH", "environment variable GAVEL_NO_SUCH"),
        ("http.lisen", "gavel.toml:3"),
        ("http.listen", "flag --listen"),
        (
            "http.max_connections",
            "environment variable GAVEL_HTTP_MAX_CONNECTIONS",
        ),
        ("http.workers", "gavel.toml:2"),
        ("shutdown.drain", "gavel.toml:5"),
        (
            "pools.container.max_concurrent",
            "environment variable GAVEL_POOLS_CONTAINER_MAX_CONCURRENT",
        ),
    ]
    .map(|(key, source)| (key, source.to_owned()));
    assert_eq!(found, expected);
}

#[test]
fn backend_is_never_chosen_or_ignored_under_another_name() {
    let file = "[pools.container]\nwall = 'docker'\n[pool]\nwall = 'docker'\n";
    let environment = [("GAVEL_POOLS_MICROVM_WALL", "microvm")];
    let flags = [("--set", "pools.trusted.wall", "trusted")];
    let (_dir, sources) = sources(file, &environment, &flags);
    let ConfigErrors(errors) = load(&sources).unwrap_err();
    let expected = [
        "GAVEL_POOLS_MICROVM_WALL",
        "pool",
        "pools.container.wall",
        "pools.trusted.wall",
    ];
    assert_eq!(Vec::from_iter(errors.iter().map(|it| &it.key)), expected);
}

#[test]
fn broken_toml_and_a_missing_file_name_the_file() {
    let (_dir, broken) = sources("[http\n", &[], &[]);
    assert!(
        load(&broken)
            .unwrap_err()
            .to_string()
            .contains("gavel.toml")
    );
    let missing = ConfigSources {
        file: Some("/nonexistent/gavel.toml".into()),
        ..ConfigSources::default()
    };
    assert!(
        load(&missing)
            .unwrap_err()
            .to_string()
            .contains("/nonexistent/gavel.toml")
    );
}

#[test]
fn every_key_has_its_own_variable() {
    let keys = leaf_keys(&Figment::from(Serialized::defaults(Config::default())));
    let variables: std::collections::HashSet<String> =
        keys.iter().map(|key| env_variable_name(key)).collect();
    assert_eq!(variables.len(), keys.len());
    assert!(
        FOREIGN_VARIABLES
            .iter()
            .all(|name| !variables.contains(*name))
    );
}

#[test]
fn config_file_may_have_a_bom_crlf_or_utf16_encoding() {
    let (dir, sources) = sources("", &[], &[]);
    let text = "\u{feff}[http]\r\nworkers = 3\r\n";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16] {
        std::fs::write(dir.path().join("gavel.toml"), bytes).unwrap();
        assert_eq!(load(&sources).unwrap().http.workers, 3);
    }
}

#[test]
fn debug_switches_take_effect_only_with_faults() {
    let mut debug = Config::default().debug;
    (debug.skip_commit_conditions, debug.skip_read_barrier) = (true, true);
    assert_eq!(debug.effective(), Config::default().debug);
    debug.faults = true;
    assert_eq!(debug.effective(), debug);
}
