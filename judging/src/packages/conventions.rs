//! `validator_convention` in `problem.yaml`: the package says how its output validators are called.
//!
//! The key is Gavel's own. It replaces the guess from the validators' sources.

use super::error::PackageError;
use super::fields::Fields;
use super::package::ProgramSource;
use crate::checkers::{CallingConvention, Protocol, TestlibRole};

const KEY: &str = "validator_convention";
/// Says that nobody chose `testlib`.
const ASSUMED: &str = "validator_convention_assumed";

/// A convention that a package has declared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Declared {
    protocol: Protocol,
    /// Whether it is `testlib` only because the author named none.
    is_assumed: bool,
}

impl Declared {
    /// Reads the key; `None` if it is absent.
    pub(super) fn read(fields: &Fields<'_>) -> Result<Option<Self>, PackageError> {
        let Some(name) = fields.choice(KEY)? else {
            return Ok(None);
        };
        let Some(protocol) = Protocol::from_name(&name) else {
            let names = Protocol::ALL.map(Protocol::name).join(", ");
            return Err(fields.rule(format!("{KEY} must be one of {names}")));
        };
        let is_assumed = protocol == Protocol::Testlib && fields.flag(ASSUMED)? == Some(true);
        Ok(Some(Self {
            protocol,
            is_assumed,
        }))
    }

    /// Sets the convention of every output validator of a package.
    ///
    /// # Errors
    /// The rule that the package breaks.
    pub(super) fn apply(
        self,
        validators: &mut [ProgramSource],
        is_interactive: bool,
    ) -> Result<(), String> {
        let name = self.protocol.name();
        if is_interactive && self.protocol.interactor_arguments().is_none() {
            return Err(format!("{KEY} is {name}, which has no interactors"));
        }
        let is_alone = validators.len() == 1;
        for validator in validators
            .iter_mut()
            .filter(|it| it.settings.convention.is_none())
        {
            let role = match validator.convention.testlib_role() {
                _ if !is_interactive || self.protocol == Protocol::Kattis => TestlibRole::Checker,
                _ if is_alone => TestlibRole::Interactor,
                Some(role) => role,
                None if validator.name.starts_with("interact") => TestlibRole::Interactor,
                None if validator.name.starts_with("check") => TestlibRole::Checker,
                None => {
                    return Err(format!(
                        "{KEY} is {name}, but it is not clear which output validator is the \
                         interactor: name them interactor and checker"
                    ));
                }
            };
            validator.convention = match self.protocol {
                Protocol::Testlib => CallingConvention::Testlib {
                    role,
                    declared: !self.is_assumed,
                },
                other => CallingConvention::from_protocol(other, role == TestlibRole::Interactor),
            };
        }
        Ok(())
    }
}
