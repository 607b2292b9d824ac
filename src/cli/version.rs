//! The version of this program, and what its build lacks.

use std::sync::LazyLock;

/// The text of `--version`. `deploy/check-build` looks for the word "without" in it.
pub(super) static VERSION: LazyLock<String> = LazyLock::new(|| {
    let number = env!("CARGO_PKG_VERSION");
    shortcomings().map_or_else(|| number.to_owned(), |it| format!("{number} ({it})"))
});

/// Says how this build differs from that of a package, if it does.
pub(super) fn shortcomings() -> Option<String> {
    let all = [
        cfg!(unoptimised).then_some("unoptimised build"),
        (!gavel_api::has_built_in_web_ui()).then_some("without the web UI"),
        (!actors::judge::has_built_in_testlib()).then_some("without testlib.h"),
    ];
    let found = Vec::from_iter(all.into_iter().flatten());
    (!found.is_empty()).then(|| found.join(", "))
}
