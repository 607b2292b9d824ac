//! The names and versions of Piston's packages, which its clients hard-code.

/// A language in one of Piston's packages.
pub(super) struct Package {
    /// The id of the language that runs its programs in Gavel.
    pub(super) ours: &'static str,
    /// The version on Piston's public server, and then those that self-hosted servers can have.
    versions: &'static str,
    /// Piston's name, and then the aliases.
    names: &'static str,
}

const fn package(ours: &'static str, versions: &'static str, names: &'static str) -> Package {
    Package {
        ours,
        versions,
        names,
    }
}

const DENO: &str = "1.32.3 1.16.2 1.7.5";
const DOTNET: &str = "5.0.201";
const CSHARP_ON_DOTNET: &str = "csharp.net dotnet c#.net cs.net c#-dotnet cs-dotnet csharp-dotnet \
                                dotnet-c# dotnet-cs dotnet-csharp";

/// `/runtimes` lists a language with the names of its first entry. If several entries fit a request
/// equally well, the earlier one is used.
const PACKAGES: &[Package] = &[
    package("awk", "5.1.0", "awk gawk"),
    package("bash", "5.2.0 5.1.0", "bash sh"),
    package("c", "10.2.0", "c gcc"),
    package("clojure", "1.10.3", "clojure clj"),
    package("cobol", "3.1.2", "cobol cob cobc gnucobol"),
    package("cpp", "10.2.0", "c++ cpp g++"),
    package("crystal", "0.36.1 1.9.2", "crystal cr"),
    package(
        "csharp",
        "6.12.0",
        "csharp cs c# mono mono-csharp mono-c# mono-cs",
    ),
    package("d", "10.2.0", "d gdc dlang"),
    package("dart", "2.19.6 2.12.1 3.0.1", "dart"),
    package("dotnet", DOTNET, CSHARP_ON_DOTNET),
    package("elixir", "1.11.3", "elixir exs"),
    package("erlang", "23.0.0", "erlang erl escript"),
    package("forth", "0.7.3", "forth gforth"),
    package("fortran", "10.2.0", "fortran f90 gfortran"),
    package(
        "fsharp",
        DOTNET,
        "fsharp.net fsharp fs f# fs.net f#.net fsharp-dotnet fs-dotnet f#-dotnet dotnet-fsharp \
         dotnet-fs",
    ),
    package("go", "1.16.2", "go golang"),
    package("groovy", "3.0.7", "groovy gvy"),
    package("haskell", "9.0.1", "haskell hs ghc"),
    package("java", "15.0.2", "java"),
    package(
        "javascript",
        "18.15.0 15.10.0 16.3.0 20.11.1",
        "javascript js node-js node-javascript",
    ),
    package("julia", "1.8.5 1.5.4 1.6.1", "julia jl"),
    package("kotlin", "1.8.20 1.4.31", "kotlin kt"),
    package("lisp", "2.1.2", "lisp cl sbcl commonlisp"),
    package("lua", "5.4.4 5.4.2", "lua"),
    package("nasm", "2.15.5", "nasm asm nasm64 asm64 assembly x86_64"),
    package("nim", "1.6.2 1.4.4", "nim"),
    package("ocaml", "4.12.0", "ocaml ml ocamlopt"),
    package("octave", "8.1.0 6.2.0", "octave matlab m"),
    package(
        "pascal",
        "3.2.2 3.2.0",
        "pascal freepascal pp pas fpc delphi",
    ),
    package("perl", "5.36.0 5.26.1", "perl pl"),
    package("php", "8.2.3 8.0.2", "php php8"),
    package("prolog", "8.2.4", "prolog plg swipl swi-prolog"),
    package("python2", "2.7.18", "python2 py2"),
    package(
        "python3",
        "3.10.0 3.5.10 3.9.1 3.9.4 3.11.0 3.12.0",
        "python py python3 py3 python3.10 python3.11 python3.12",
    ),
    package("r", "4.1.1", "rscript r"),
    package("racket", "8.3.0", "racket rkt"),
    package("ruby", "3.0.1 2.5.1", "ruby rb ruby3"),
    package(
        "rust",
        "1.68.2 1.50.0 1.56.1 1.62.0 1.63.0 1.65.0",
        "rust rs",
    ),
    package("scala", "3.2.2 3.0.0", "scala sc"),
    package("smalltalk", "3.2.3", "smalltalk st gst"),
    package("sqlite", "3.36.0", "sqlite3 sqlite sql"),
    package("swift", "5.3.3", "swift"),
    package(
        "typescript",
        "5.0.3 4.2.3",
        "typescript ts node-ts tsc typescript5 ts5",
    ),
    package(
        "visualbasic",
        "6.12.0",
        "basic vb mono-vb mono-basic visual-basic visualbasic vbnet",
    ),
    package("zig", "0.10.1 0.7.1 0.8.0 0.9.1", "zig"),
    // Piston's second toolchains of a language.
    package("bash", "0.5.11", "dash"),
    package("dotnet", DOTNET, "csharp cs c#"),
    package("csharp", DOTNET, "csharp cs c#"),
    package("csharp", DOTNET, CSHARP_ON_DOTNET),
    package("javascript", DENO, "javascript deno-js"),
    package("typescript", DENO, "typescript deno deno-ts"),
    package(
        "visualbasic",
        DOTNET,
        "basic.net basic visual-basic visual-basic.net vb vb.net vb-dotnet dotnet-vb basic-dotnet \
         dotnet-basic",
    ),
];

impl Package {
    /// Returns the package as which a Gavel language is listed.
    pub(super) fn of(id: &str) -> Option<&'static Self> {
        PACKAGES.iter().find(|it| it.ours == id)
    }

    /// Returns the packages that have this name or alias, best first.
    pub(super) fn named(name: &str) -> impl Iterator<Item = &'static Self> {
        PACKAGES
            .iter()
            .filter(move |package| package.names().any(|it| it.eq_ignore_ascii_case(name)))
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.names.split(' ')
    }

    pub(super) fn versions(&self) -> impl Iterator<Item = &'static str> {
        self.versions.split(' ')
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn each_package_has_a_bundled_language_and_valid_versions() {
        let definitions = Path::new(env!("CARGO_MANIFEST_DIR")).join("../sandboxes/languages");
        for package in PACKAGES {
            let id = package.ours;
            assert!(definitions.join(format!("{id}.toml")).exists(), "{id}");
            for version in package.versions() {
                assert!(semver::Version::parse(version).is_ok(), "{id} {version}");
            }
        }
    }
}
