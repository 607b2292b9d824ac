//! The environment variables of compilers and programs.

/// Returns the common variables and a definition's `own`. The last of each name counts.
pub(super) fn with_common_env(own: Vec<String>) -> Vec<String> {
    let mut env = common_env();
    for variable in own {
        env.retain(|existing| existing.split('=').next() != variable.split('=').next());
        env.push(variable);
    }
    env
}

/// Returns the environment of every program, which is independent of the host's.
pub(super) fn common_env() -> Vec<String> {
    [
        "PATH=/usr/bin:/bin:/usr/local/bin",
        "HOME=/tmp",
        "TMPDIR=/tmp",
        "LANG=C.UTF-8",
        "LC_ALL=C.UTF-8",
        "TZ=UTC",
        // Programs check these to detect a judge. Packages made for DOMjudge use its variable.
        "ONLINE_JUDGE=1",
        "DOMJUDGE=1",
    ]
    .map(str::to_owned)
    .to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_appended_variable_replaces_an_inherited_one() {
        let mut env = with_common_env(["A=1", "TZ=CET", "A=2"].map(str::to_owned).to_vec());
        env.retain(|variable| variable.starts_with("A=") || variable.starts_with("TZ="));
        assert_eq!(env, ["TZ=CET", "A=2"]);
    }
}
