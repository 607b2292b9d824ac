//! The fuzz targets of the importers. The first line of an input names a file of a problem in
//! `testdata/formats/FORMAT`, and the rest replaces its content. So each target reaches every
//! parser of its format, and a new example problem adds seeds.

use std::fs;
use std::path::{Path, PathBuf};

use formats::source::ProblemDir;
use formats::{Options, convert, finish_conversion};
use judging::packages::load;
use tempfile::TempDir;

/// The formats, which are also the names of their targets.
pub const IMPORTERS: [&str; 5] = ["polygon", "cms", "tps", "dmoj", "hydro"];

/// The endings of the files that importers parse.
const PARSED: &str = ".xml .yaml .orig .yml .json .zip .gen /GEN /data /mapping .tex .md .html";

thread_local! {
    /// A copy of all examples.
    static EXAMPLES: TempDir = {
        let dir = TempDir::new().expect("a temporary directory can be made");
        for (name, content) in files("") {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().expect("it has a directory"))
                .and_then(|()| fs::write(&path, content))
                .expect("a file can be written");
        }
        dir
    };
}

/// Fuzzes the conversion of a problem in `format`, and the loading of the result.
pub fn importer(format: &str, data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == b'\n');
    let name = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let is_inside = !name.starts_with('/') && !name.contains("..");
    let Some((problem, _)) = name.split_once('/').filter(|_| is_inside) else {
        return;
    };
    let root = EXAMPLES.with(|dir| dir.path().join(format));
    let path = root.join(&*name);
    let Ok(original) = fs::read(&path) else {
        return;
    };
    fs::write(&path, parts.next().unwrap_or_default()).expect("a file can be written");
    let target = TempDir::new().expect("a temporary directory can be made");
    let options = Options {
        max_bytes: 16 << 20,
        ..Options::default()
    };
    let package = target.path().join("package");
    if convert(&root.join(problem), &package, &options).is_ok() {
        let _ = finish_conversion(&package).and_then(|()| load(&package));
    }
    fs::write(&path, original).expect("a file can be written");
}

/// Writes the seeds of `format` into the directory `corpus`.
pub fn write_seeds(format: &str, corpus: &Path) {
    fs::create_dir_all(corpus).expect("a directory can be made");
    for (name, content) in files(format) {
        let is_annotated = String::from_utf8_lossy(&content).contains("@check-");
        if is_annotated || PARSED.split(' ').any(|it| name.ends_with(it)) {
            let seed = [name.as_bytes(), b"\n", &content].concat();
            fs::write(corpus.join(name.replace('/', "-")), seed).expect("a file can be written");
        }
    }
}

/// Returns the files below a directory of `testdata/formats`.
fn files(dir: &str) -> impl Iterator<Item = (String, Vec<u8>)> {
    let all = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../testdata/formats");
    let files = ProblemDir::open(&all, &[]).and_then(|all| all.files_below(dir));
    files.expect("the examples exist").into_iter().map(|file| {
        let content = file.content.read_prefix(u64::MAX);
        (file.name, content.expect("an example can be read"))
    })
}
