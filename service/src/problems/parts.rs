//! The components and the state for problems. Other features cannot reach them.

use std::sync::{Arc, Weak};

use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use judging::run_spec::MaxLimits;
use sandboxes::languages::Catalogue;
use store::records::Records;
use tokio::sync::Notify;

use super::statements::Conversions;
use super::{ImportJobs, Uploading};
use crate::{LanguageAvailability, Service, ServiceDependencies};

pub(crate) struct ProblemParts {
    pub(super) public_problems: bool,
    pub(super) problem_quota: u64,
    pub(super) imports: Arc<ImportJobs>,
    pub(super) copies: Option<cluster::gateway::VersionReplicator>,
    pub(super) library: ProblemLibrary,
    pub(super) catalogue: Catalogue,
    pub(super) registry: Arc<Registry>,
    pub(super) availability: Arc<LanguageAvailability>,
    pub(super) ceilings: MaxLimits,
    pub(super) records: Records,
    pub(super) conversions: Conversions,
    pub(super) uploading: Uploading,
    /// Signals the end of the trial of a directory whose problem has uploaded versions.
    pub(super) directory_tried: Notify,
}

impl ProblemParts {
    pub(crate) fn new(parts: &ServiceDependencies, service: &Weak<Service>) -> Self {
        Self {
            directory_tried: Notify::new(),
            public_problems: parts.public_problems,
            problem_quota: parts.problem_quota,
            imports: Arc::clone(&parts.imports),
            copies: parts.copies.clone(),
            library: parts.problems.clone(),
            catalogue: parts.catalogue.clone(),
            registry: Arc::clone(&parts.contests),
            availability: Arc::clone(&parts.availability),
            ceilings: parts.ceilings,
            records: parts.records.clone(),
            conversions: Conversions::new(service),
            uploading: Uploading::default(),
        }
    }
}
