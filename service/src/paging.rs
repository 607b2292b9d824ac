//! Pages of lists. Every list takes `limit` and `cursor`, and has a `nextCursor` unless it ends.
//!
//! A cursor holds the sort key of the last item, so adding or deleting items between two requests
//! neither skips nor repeats another item.
//!
//! **Invariants**: a cursor grants nothing, and its key is one that the caller may see. A list
//! filters first, cuts the page, and only then builds views.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;

use crate::Refusal;

/// A larger `limit` is lowered to this.
pub const MAX_LIMIT: usize = 1000;
const MAX_CURSOR_BYTES: usize = 4096;

/// The query parameters that select a page.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// The maximum number of items. The server may lower it.
    #[param(minimum = 1)]
    pub limit: Option<usize>,
    /// The `nextCursor` of the previous page.
    pub cursor: Option<String>,
}

/// Cuts one page from a list that is ordered by unique keys of the type `K`.
pub struct Pager<K> {
    list: &'static str,
    /// The key of the last item of the previous page.
    pub after: Option<K>,
    /// The size of the page, or `usize::MAX` for the whole list.
    pub limit: usize,
}

/// One page of a list.
#[derive(Debug)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// `None` on the last page.
    pub next_cursor: Option<String>,
}

impl PageQuery {
    /// Sets the page size for a request without `limit`, which otherwise gets the whole list.
    #[must_use]
    pub fn with_default_limit(mut self, default: usize) -> Self {
        self.limit.get_or_insert(default);
        self
    }

    /// Whether the request asks for no page.
    pub fn is_unpaged(&self) -> bool {
        self.limit.is_none() && self.cursor.is_none()
    }

    /// Checks the parameters for the list with this name.
    ///
    /// # Errors
    /// If the limit is 0, or the cursor is not from this list.
    pub fn to_pager<K: DeserializeOwned>(&self, list: &'static str) -> Result<Pager<K>, Refusal> {
        if self.limit == Some(0) {
            return Err(Refusal::invalid("limit must be at least 1").with_field("limit"));
        }
        let foreign =
            || Refusal::invalid("cursor must be a nextCursor of this list").with_field("cursor");
        let cursor = self.cursor.as_deref().filter(|it| !it.is_empty());
        let after = cursor.map(|it| decode(list, it).ok_or_else(foreign));
        Ok(Pager {
            list,
            after: after.transpose()?,
            limit: self.limit.map_or(usize::MAX, |it| it.min(MAX_LIMIT)),
        })
    }
}

impl<K: Serialize> Pager<K> {
    /// Like [`PageQuery::with_default_limit`], for a size that may exceed [`MAX_LIMIT`].
    #[must_use]
    pub fn with_default_size(mut self, default: usize) -> Self {
        if self.limit == usize::MAX {
            self.limit = default;
        }
        self
    }

    /// Cuts the page from items that begin behind [`Pager::after`]. It reads one more item than
    /// the page has.
    pub fn page_of<T>(&self, items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> Page<T> {
        let mut rest = items.into_iter().fuse();
        let items: Vec<T> = rest.by_ref().take(self.limit).collect();
        let last = rest.next().and(items.last());
        Page {
            next_cursor: last.map(|it| self.cursor(&key(it))),
            items,
        }
    }

    /// Like [`Pager::page_of`], for items that are being read.
    ///
    /// # Errors
    /// The first error among the items.
    pub fn try_page_of<T, E>(
        &self,
        items: impl IntoIterator<Item = Result<T, E>>,
        key: impl Fn(&T) -> K,
    ) -> Result<Page<T>, E> {
        let items = items.into_iter().take(self.limit.saturating_add(1));
        Ok(self.page_of(items.collect::<Result<Vec<T>, E>>()?, key))
    }

    /// Cuts the page from a whole list that is in memory, in any order. The lowest key comes first.
    pub fn page_of_unsorted<T>(
        &self,
        items: impl IntoIterator<Item = T>,
        key: impl Fn(&T) -> K,
    ) -> Page<T>
    where
        K: Ord,
    {
        let keyed = items.into_iter().map(|it| (key(&it), it));
        let later = keyed.filter(|it| self.after.as_ref().is_none_or(|after| it.0 > *after));
        let mut later: Vec<(K, T)> = later.collect();
        if later.len() > self.limit {
            later.select_nth_unstable_by(self.limit, |a, b| a.0.cmp(&b.0));
            later.truncate(self.limit + 1);
        }
        later.sort_by(|a, b| a.0.cmp(&b.0));
        self.page_of(later.into_iter().map(|it| it.1), key)
    }

    /// Returns the cursor that continues behind this key.
    pub fn cursor(&self, key: &K) -> String {
        encode(self.list, key)
    }
}

impl Pager<usize> {
    /// Cuts the page from a short list whose items keep their positions.
    pub fn page_by_position<T>(&self, items: impl IntoIterator<Item = T>) -> Page<T> {
        self.page_of_unsorted(items.into_iter().enumerate(), |it| it.0)
            .map(|it| it.1)
    }
}

impl<T> Page<T> {
    /// Converts the items, usually into views.
    pub fn map<U>(self, view: impl FnMut(T) -> U) -> Page<U> {
        Page {
            items: self.items.into_iter().map(view).collect(),
            next_cursor: self.next_cursor,
        }
    }

    /// Like [`Page::map`], for a conversion that can fail.
    ///
    /// # Errors
    /// The first error of `view`.
    pub fn try_map<U, E>(self, view: impl FnMut(T) -> Result<U, E>) -> Result<Page<U>, E> {
        Ok(Page {
            items: self.items.into_iter().map(view).collect::<Result<_, _>>()?,
            next_cursor: self.next_cursor,
        })
    }
}

pub(crate) fn encode(list: &str, key: &impl Serialize) -> String {
    URL_SAFE_NO_PAD.encode(serde_json::to_vec(&(list, key)).unwrap_or_default())
}

fn decode<K: DeserializeOwned>(list: &str, cursor: &str) -> Option<K> {
    let cursor = Some(cursor).filter(|it| it.len() <= MAX_CURSOR_BYTES)?;
    let json = URL_SAFE_NO_PAD.decode(cursor).ok()?;
    let (of, key) = serde_json::from_slice::<(String, K)>(&json).ok()?;
    (of == list).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pager(list: &'static str, cursor: Option<String>) -> Result<Pager<u32>, Refusal> {
        let limit = Some(2);
        PageQuery { limit, cursor }.to_pager(list)
    }

    #[test]
    fn a_cursor_outlives_its_item_and_belongs_to_one_list() {
        let first = pager("a", None)
            .unwrap()
            .page_of_unsorted([7, 3, 9, 5], |it| *it);
        assert_eq!(first.items, [3, 5]);
        assert!(pager("b", first.next_cursor.clone()).is_err());
        assert!(pager("a", Some("?".into())).is_err());
        let second = pager("a", first.next_cursor).unwrap();
        let second = second.page_of_unsorted([9, 1, 7], |it| *it);
        assert_eq!((second.items, second.next_cursor), (vec![7, 9], None));
    }

    #[test]
    fn a_page_reads_one_more_item_than_it_has() {
        let items = [Ok(1), Ok(2), Ok(3), Err("read too far")];
        let page = pager("a", None).unwrap().try_page_of(items, |it| *it);
        assert!(page.unwrap().next_cursor.is_some());
    }
}
