//! Precompiled preambles. Most tests use small headers, which compile quickly.

use serde_json::json;

use super::Compiled::{Plainly, Repeated, Warm};
use super::{Pair, WAIT_TIMEOUT, enabled, metric, only, precompile, program, run, start, stored};
use crate::common::waiting::within;

const PREAMBLE: &str = "#pragma GCC optimize(\"Ofast\")
#pragma GCC target(\"sse4.2,popcnt\")
#include <cstdio>
#include <cassert>
#include <utility>
";

/// Shows the macros of both pragmas, its position, and whether the pragmas take effect.
const PROBE: &str = r#"
#define TEXT(...) #__VA_ARGS__
#define SHOW(...) puts(TEXT(__VA_ARGS__))
volatile double zero = 0;
int main() {
    SHOW(__FAST_MATH__ __FINITE_MATH_ONLY__ __NO_MATH_ERRNO__ __ASSOCIATIVE_MATH__ __OPTIMIZE__);
    SHOW(__RECIPROCAL_MATH__ __NO_SIGNED_ZEROS__ __NO_TRAPPING_MATH__ __GCC_IEC_559);
    SHOW(__SSE2__ __SSE3__ __SSE4_2__ __POPCNT__ __AVX2__ __k8__ __SSE_MATH__);
    SHOW(__FILE__ __BASE_FILE__ __LINE__ __COUNTER__ __INCLUDE_LEVEL__);
    double nan = zero / zero;
    printf("%d %u\n", nan != nan, __builtin_ia32_crc32si(1, 2));
}"#;

#[test]
fn a_preamble_changes_no_result() {
    let pair = Pair::start(only("cpp"));
    let with = |rest: &str| program("cpp", &format!("{PREAMBLE}{rest}"));
    precompile(&pair.on, "cpp", PREAMBLE);
    for (rest, compiled, outcome) in [
        (PROBE, Warm, "OK"),
        ("#include <cstdio>\nint main() {}", Warm, "OK"),
        (
            "using namespace std; int gcd; int main() { return gcd; }",
            Warm,
            "OK",
        ),
        ("int main() { assert(false); }", Warm, "RTE"),
        (
            "#define NDEBUG\n#include <cassert>\nint main() { assert(0); }",
            Warm,
            "OK",
        ),
        ("int warns() {} int main() {}", Warm, "OK"),
        ("#define EOF 7\nint main() {}", Warm, "OK"),
        ("int main() { std::vector<int> missing; }", Warm, "CE"),
        ("int main() { printf(); std::swap(1L, 2); }", Warm, "CE"),
        (
            "int main() { int concept = 0; return concept; }",
            Repeated,
            "OK",
        ),
    ] {
        assert_eq!(
            pair.check(&with(rest), compiled)["outcome"],
            outcome,
            "{rest}"
        );
    }

    let commented = format!("/* A\ncomment */\n\n{PREAMBLE}int main() {{ printf(); }}");
    let failed = pair.check(&program("cpp", &commented), Warm);
    let message = failed["compile"]["message"].as_str().unwrap();
    assert!(message.contains("from main.cpp:6:\n"), "{message}");

    let mut shadowed = with("int main() { return MINE; }");
    shadowed["files"] = json!([{"name": "utility", "content": "#define MINE 0"}]);
    assert_eq!(pair.check(&shadowed, Plainly)["outcome"], "OK");
    let mut with_options = with("int main() { assert(0); }");
    with_options["compilerOptions"] = json!(["-DNDEBUG"]);
    assert_eq!(pair.check(&with_options, Plainly)["outcome"], "OK");
    let mut older = with("int main() { printf(\"%ld\", __cplusplus); }");
    older["language"] = json!("c++17");
    assert_eq!(pair.check(&older, Plainly)["stdout"], "201703");

    let header = stored(&pair.on)[0].join("header.h.gch");
    let file = std::fs::File::options().write(true).open(header).unwrap();
    file.set_len(file.metadata().unwrap().len() / 2).unwrap();
    let after_damage = pair.check(&with("int main() { return 0; }"), Repeated);
    assert_eq!(after_damage["outcome"], "OK");
}

#[test]
fn a_preamble_is_private_and_expires() {
    let server = start(enabled(only("cpp")).with("warm.idle_timeout=8s"));
    precompile(&server, "cpp", "#include <cstdio>\n");
    for file in std::fs::read_dir(&stored(&server)[0]).unwrap() {
        let content = std::fs::read(file.unwrap().path()).unwrap();
        assert!(!String::from_utf8_lossy(&content).contains("hush"));
    }
    let other = r#"#include <glob.h>
#if __has_include(".preamble/header.h")
#error visible
#endif
int main() {
    glob_t found;
    return glob("{/opt/prepared,/box}/{*,*/*,.preamble}/header.h", GLOB_BRACE, 0, &found) == 0;
}"#;
    assert_eq!(run(&server, &program("cpp", other))["outcome"], "OK");
    within("the preamble is deleted", WAIT_TIMEOUT, || {
        stored(&server).is_empty() && metric(&server, "gavel_preamble_bytes") == 0
    });
}

#[test]
fn everyday_errors_after_a_pragma_keep_their_preamble() {
    let pair = Pair::start(only("cpp"));
    let preamble = "#pragma GCC optimize(\"O3\")\n#include <bits/stdc++.h>\n";
    precompile(&pair.on, "cpp", preamble);
    for (rest, compiled, outcome) in [
        ("int main() { return unknown; }", Warm, "CE"),
        ("int main() { return max(0L, 0); }", Warm, "CE"),
        ("int count; int main() { return count; }", Warm, "CE"),
        ("int size; int main() { return size; }", Repeated, "OK"),
    ] {
        let source = format!("{preamble}using namespace std;\n{rest}");
        let ran = pair.check(&program("cpp", &source), compiled);
        assert_eq!(ran["outcome"], outcome, "{rest}");
    }
}

#[test]
fn large_preambles_change_no_result() {
    let pair = Pair::start(only("cpp"));
    let preamble = "#pragma GCC optimize(\"O3,unroll-loops\")
#include <bits/stdc++.h>
using namespace std;
#pragma GCC target(\"sse4.2,popcnt\")
#include <ext/pb_ds/assoc_container.hpp>
";
    precompile(&pair.on, "c++17", preamble);
    let with = |rest: &str| program("c++17", &format!("{preamble}{rest}"));
    assert_eq!(pair.check(&with(PROBE), Warm)["outcome"], "OK");
    let tree = "using namespace __gnu_pbds;
tree<int, null_type, less<int>, rb_tree_tag, tree_order_statistics_node_update> all;
int main() { for (int i : {5, 1, 9}) all.insert(i); cout << all.order_of_key(9); }";
    assert_eq!(pair.check(&with(tree), Warm)["stdout"], "2");
    let specialised = "template <> constexpr const long &std::max(const long &a, const long &) {
    return a;
}
int main() { cout << max(1L, 2L); }";
    let [on, off] = [&pair.on, &pair.off].map(|server| run(server, &with(specialised)));
    assert_eq!(
        (&on["outcome"], &on["stdout"]),
        (&off["outcome"], &off["stdout"])
    );
}
