//! The calling conventions that a program can declare, with their names and arguments.

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// How a checker or interactor is called, and how it reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[schema(as = CheckerConvention)]
pub enum Protocol {
    /// The package format's own convention.
    Kattis,
    /// testlib, with absolute points.
    Testlib,
    /// testlib, with points as a percentage of the testcase's score.
    TestlibPercent,
    /// CMS and TPS.
    Cms,
    /// DMOJ's type `default`: exit code 0 accepts and 1 rejects.
    Dmoj,
    /// DMOJ's type `testlib`: only the exit code decides, and 7 comes with `points N`.
    DmojTestlib,
    /// DMOJ's type `coci`: exit code 7 comes with `partial A/B`.
    Coci,
    /// DMOJ's type `peg`: two lines of standard output are a fraction.
    Peg,
    /// testlib as Hydro reads it: points are a fraction up to 1 and a percentage above.
    HydroTestlib,
    /// Kattis's convention as Hydro reads it: `score.txt` counts only with exit code 43.
    HydroKattis,
    /// HUSTOJ: `input answer output`, and exit code 0 accepts.
    Hustoj,
    /// QDUOJ: `input output`, and exit code 0 accepts.
    Qduoj,
    /// SYZOJ: files with fixed names, and a percentage on standard output.
    Syzoj,
    /// Lemon: the score and the message go to files.
    Lemon,
    /// The check programs of flat DOMjudge problems: they print what is wrong, or nothing.
    DomjudgeDiff,
}

impl Protocol {
    /// All conventions.
    pub const ALL: [Self; 15] = [
        Self::Kattis,
        Self::Testlib,
        Self::TestlibPercent,
        Self::Cms,
        Self::Dmoj,
        Self::DmojTestlib,
        Self::Coci,
        Self::Peg,
        Self::HydroTestlib,
        Self::HydroKattis,
        Self::Hustoj,
        Self::Qduoj,
        Self::Syzoj,
        Self::Lemon,
        Self::DomjudgeDiff,
    ];

    /// Returns the name that packages use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kattis => "kattis",
            Self::Testlib => "testlib",
            Self::TestlibPercent => "testlib-percent",
            Self::Cms => "cms",
            Self::Dmoj => "dmoj",
            Self::DmojTestlib => "dmoj-testlib",
            Self::Coci => "coci",
            Self::Peg => "peg",
            Self::HydroTestlib => "hydro-testlib",
            Self::HydroKattis => "hydro-kattis",
            Self::Hustoj => "hustoj",
            Self::Qduoj => "qduoj",
            Self::Syzoj => "syzoj",
            Self::Lemon => "lemon",
            Self::DomjudgeDiff => "domjudge-diff",
        }
    }

    /// Finds a convention by its name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    /// Returns the arguments of a checker, with placeholders.
    #[must_use]
    pub fn checker_arguments(self) -> &'static str {
        match self {
            Self::Kattis | Self::HydroKattis => "{input} {answer} {feedback}/",
            Self::Testlib
            | Self::TestlibPercent
            | Self::Dmoj
            | Self::DmojTestlib
            | Self::Coci
            | Self::HydroTestlib
            | Self::DomjudgeDiff => "{input} {output} {answer}",
            Self::Cms | Self::Hustoj => "{input} {answer} {output}",
            Self::Peg => "{answer} {output} {input}",
            Self::Qduoj => "{input} {output}",
            Self::Syzoj => "",
            Self::Lemon => {
                "{input} {output} {answer} {score} {feedback}/score.txt {feedback}/judgemessage.txt"
            }
        }
    }

    /// Returns the arguments of an interactor, or `None` if the convention has no interactors.
    #[must_use]
    pub fn interactor_arguments(self) -> Option<&'static str> {
        match self {
            Self::Kattis
            | Self::Testlib
            | Self::TestlibPercent
            | Self::DmojTestlib
            | Self::HydroTestlib => Some(self.checker_arguments()),
            Self::Dmoj | Self::Coci => Some("{input} {answer}"),
            _ => None,
        }
    }
}
