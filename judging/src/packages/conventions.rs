//! `validator_convention` in `problem.yaml`: the package says how its output validators are called.
//!
//! The key is Gavel's own. It replaces the guess from the validators' sources.

use super::error::PackageError;
use super::fields::Fields;
use super::package::ProgramSource;
use crate::checkers::{CallingConvention, TestlibRole};

const KEY: &str = "validator_convention";
/// Says that nobody chose `testlib`.
const ASSUMED: &str = "validator_convention_assumed";

/// A convention that a package has declared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Declared {
    Kattis,
    Testlib,
    AssumedTestlib,
    Cms,
}

impl Declared {
    /// Reads the key; `None` if it is absent.
    pub(super) fn read(fields: &Fields<'_>) -> Result<Option<Self>, PackageError> {
        Ok(match fields.choice(KEY)?.as_deref() {
            None => None,
            Some("kattis") => Some(Self::Kattis),
            Some("testlib") if fields.flag(ASSUMED)? == Some(true) => Some(Self::AssumedTestlib),
            Some("testlib") => Some(Self::Testlib),
            Some("cms") => Some(Self::Cms),
            Some(_) => return Err(fields.wrong(KEY, "kattis, testlib or cms")),
        })
    }

    /// Sets the convention of every output validator of a package.
    ///
    /// # Errors
    /// The rule that the package breaks.
    pub(super) fn apply(
        self,
        validators: &mut [ProgramSource],
        is_interactive: bool,
    ) -> Result<(), &'static str> {
        if self == Self::Cms && is_interactive {
            return Err("validator_convention is cms, which has no interactors");
        }
        let is_alone = validators.len() == 1;
        for validator in validators
            .iter_mut()
            .filter(|it| it.settings.convention.is_none())
        {
            let role = match validator.convention.testlib_role() {
                _ if !is_interactive || matches!(self, Self::Kattis | Self::Cms) => {
                    TestlibRole::Checker
                }
                _ if is_alone => TestlibRole::Interactor,
                Some(role) => role,
                None if validator.name.starts_with("interact") => TestlibRole::Interactor,
                None if validator.name.starts_with("check") => TestlibRole::Checker,
                None => {
                    return Err(
                        "validator_convention is testlib, but it is not clear which \
                                output validator is the interactor: name them interactor and checker",
                    );
                }
            };
            validator.convention = match self {
                Self::Kattis => CallingConvention::Kattis,
                Self::Cms => CallingConvention::Cms,
                Self::Testlib | Self::AssumedTestlib => CallingConvention::Testlib {
                    role,
                    declared: self == Self::Testlib,
                },
            };
        }
        Ok(())
    }
}
