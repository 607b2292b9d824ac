//! Adds the environments of other machines to a catalogue, so that requests can name them.
//!
//! **Invariants**: a learned environment is a local definition under a new name. It replaces no
//! local language, alias or environment. Earlier clones of the catalogue, such as those of the
//! pools, never see it.

use std::sync::{Arc, Mutex, PoisonError};

use super::{Catalogue, Languages};
use crate::environments::{self, Recipe};
use crate::revisions::Revisions;

/// The maximum number of times that a process learns or forgets an environment. The memory of old
/// revisions is never freed.
const MAX_CHANGES: usize = 2048;

type Source = Box<dyn Fn() -> Arc<[Recipe]> + Send + Sync>;

/// The local languages together with the learned environments.
pub(super) struct Learned {
    source: Source,
    revisions: Revisions<Languages>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The address of the local revision that the latest revision contains.
    local: usize,
    /// The last result of the source.
    seen: Arc<[Recipe]>,
    /// The recipes in effect. They differ from `seen` only after [`MAX_CHANGES`].
    recipes: Arc<[Recipe]>,
    changes: usize,
}

impl std::fmt::Debug for Learned {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Learned").finish_non_exhaustive()
    }
}

impl Catalogue {
    /// Returns a catalogue that also has the environments that `source` returns. Every lookup calls
    /// it, so it should return the same allocation until something changes.
    #[must_use]
    pub fn with_environment_source(
        &self,
        source: impl Fn() -> Arc<[Recipe]> + Send + Sync + 'static,
    ) -> Self {
        let learned = Learned {
            source: Box::new(source),
            revisions: Revisions::new(Languages::new()),
            state: Mutex::default(),
        };
        Self {
            learned: Some(Arc::new(learned)),
            ..self.clone()
        }
    }
}

impl Learned {
    pub(super) fn current(&self, catalogue: &Catalogue) -> &Languages {
        let seen = (self.source)();
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        // Without a store, each clone has its own copy of the same definitions.
        let local = match catalogue.offered {
            Some(_) => std::ptr::from_ref(catalogue.local()).addr(),
            None => usize::MAX,
        };
        if state.adopt(seen) || state.local != local {
            state.local = local;
            self.revisions.push(self.combine(catalogue, &state.recipes));
        }
        self.revisions.latest()
    }

    fn combine(&self, catalogue: &Catalogue, recipes: &[Recipe]) -> Languages {
        let mut all = catalogue.local().clone();
        let previous = self.revisions.latest();
        let local = all
            .values()
            .filter_map(|language| language.as_environment());
        let taken_ids = Vec::from_iter(local.flat_map(|recipe| recipe.judge0_ids.clone()));
        for recipe in recipes {
            let name = &recipe.name;
            if all.contains_key(name) {
                continue;
            }
            let is_valid = !catalogue.names.contains_key(name) && recipe.check_selectors().is_ok();
            let base = catalogue.languages.get(&recipe.language);
            let Some(base) = base.filter(|base| is_valid && !base.internal) else {
                tracing::warn!(
                    name,
                    language = recipe.language,
                    "skipped a judgehost's environment that is invalid or for an unknown language"
                );
                continue;
            };
            let mut recipe = recipe.clone();
            recipe.judge0_ids.retain(|id| !taken_ids.contains(id));
            let language = match previous.get(name) {
                Some(old) if old.as_environment() == Some(&recipe) => Arc::clone(old),
                _ => Arc::new(environments::elsewhere(base, recipe)),
            };
            all.insert(name.clone(), language);
        }
        all
    }
}

impl State {
    /// Returns whether the recipes in effect have changed.
    fn adopt(&mut self, seen: Arc<[Recipe]>) -> bool {
        if Arc::ptr_eq(&self.seen, &seen) {
            return false;
        }
        self.seen = seen;
        if self.seen == self.recipes || self.changes >= MAX_CHANGES {
            return false;
        }
        let added = self
            .seen
            .iter()
            .filter(|recipe| !self.recipes.contains(recipe));
        self.changes += added.count().max(1);
        if self.changes >= MAX_CHANGES {
            tracing::error!(
                "the judgehosts' environments have changed too often; restart this gateway to \
                 learn further ones"
            );
        }
        self.recipes = Arc::clone(&self.seen);
        true
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn recipe(name: &str, language: &str) -> Recipe {
        Recipe {
            name: name.to_owned(),
            language: language.to_owned(),
            ..Recipe::default()
        }
    }

    #[test]
    fn learned_environment_never_replaces_an_existing_language() {
        let local = Catalogue::load().unwrap();
        let learning = local.with_environment_source(|| {
            let names = ["lib", "cpp", "py", "No Id"].map(|name| recipe(name, "bash"));
            let bases = ["scripts", "unknown"].map(|base| recipe("other", base));
            names.into_iter().chain(bases).collect()
        });
        let bases = ["lib", "cpp", "py"].map(|name| learning.get(name).unwrap().base_language_id());
        assert_eq!(bases, ["bash", "cpp", "python3"]);
        assert_eq!(learning.all().count(), local.all().count() + 1);
    }

    #[test]
    fn the_catalogue_learns_a_bounded_number_of_new_environments() {
        let count = AtomicUsize::new(1);
        let learning = Catalogue::load().unwrap().with_environment_source(move || {
            let name = format!("lib{}", count.fetch_add(1, Ordering::Relaxed));
            Arc::from([recipe(&name, "bash")])
        });
        let is_learned = |n: &usize| learning.get(&format!("lib{n}")).is_some();
        assert_eq!((1..MAX_CHANGES + 9).filter(is_learned).count(), MAX_CHANGES);
    }
}
