//! The rows of the store's one sled tree, read by following the chain of its leaves.

use std::collections::{BTreeMap, HashSet};
use std::io;
use std::ops::Bound;

use super::log::varint;
use super::pages::{Page, Pages};

/// A key and its value.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

/// A page with its links applied.
#[derive(Debug, Default)]
struct Node {
    /// The page to its right, or 0.
    next: u64,
    /// Whether it is being merged into the page to its left.
    is_merging: bool,
    /// The page below it that is being merged, or 0.
    merging_child: u64,
    /// Its lowest key.
    low: Vec<u8>,
    /// The lowest key of the page to its right. Empty for the last page.
    high: Vec<u8>,
    /// The pages below it, each with its lowest key. Empty for a leaf.
    children: Vec<(Vec<u8>, u64)>,
    rows: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// What is needed of a leaf to put the leaves in order.
struct Leaf {
    id: u64,
    next: u64,
    high: Vec<u8>,
    written_at: u64,
    /// Whether an index page refers to it. A split that was interrupted leaves one that none does.
    is_linked: bool,
}

/// The keys that are read from one leaf: from `low` to the `low` of the next span.
struct Span {
    low: Vec<u8>,
    /// `None` where no leaf has these keys.
    page: Option<u64>,
}

/// The leaves in key order.
pub(crate) struct Tree {
    pages: Pages,
    spans: Vec<Span>,
    /// Places where a leaf is missing or outdated.
    pub(crate) broken_links: usize,
}

impl Tree {
    pub(crate) fn new(pages: Pages) -> io::Result<Self> {
        let leaves = leaves_by_low_key(&pages)?;
        let mut spans = Vec::new();
        let mut broken_links = 0;
        let mut low = (!leaves.is_empty()).then(Vec::new);
        let mut expected = 0;
        while let Some(key) = low.take() {
            let mut later = leaves.range::<Vec<u8>, _>((Bound::Excluded(&key), Bound::Unbounded));
            let candidates = leaves.get(&key).into_iter().flatten();
            let leaf = candidates
                .max_by_key(|leaf| (leaf.id == expected, leaf.is_linked, leaf.written_at));
            if let Some(leaf) = leaf {
                // A newer leaf inside this one's range means that the node of its split was lost.
                let is_newer = |other: &Leaf| other.is_linked && other.written_at > leaf.written_at;
                let split = later
                    .take_while(|(low, _)| leaf.high.is_empty() || **low < leaf.high)
                    .find(|(_, inside)| inside.iter().any(is_newer));
                broken_links += usize::from(split.is_some());
                low = Some(split.map_or(&leaf.high, |(low, _)| low).clone());
                low = low.filter(|low| *low > key);
                expected = leaf.next;
            } else {
                broken_links += 1;
                low = later.next().map(|(low, _)| low.clone());
            }
            spans.push(Span {
                low: key,
                page: leaf.map(|leaf| leaf.id),
            });
        }
        Ok(Self {
            pages,
            spans,
            broken_links,
        })
    }

    /// The rows with keys from `first` up to but excluding `end`, in key order.
    pub(crate) fn rows(
        &self,
        first: Vec<u8>,
        end: Vec<u8>,
    ) -> impl Iterator<Item = io::Result<Row>> + '_ {
        let start = self.spans.partition_point(|span| span.low <= first);
        let stop = self.spans.partition_point(|span| span.low < end);
        (start.saturating_sub(1)..stop).flat_map(move |index| {
            let page = self.spans[index]
                .page
                .and_then(|id| self.pages.by_id.get(&id));
            let node = page.map_or(Ok(None), |page| read_node(&self.pages, page));
            let next = self.spans.get(index + 1).map(|span| &span.low);
            let wanted = &first..next.map_or(&end, |next| next.min(&end));
            match node {
                Ok(node) => {
                    let rows = node.unwrap_or_default().rows.into_iter();
                    let rows = rows.filter(|(key, _)| wanted.contains(&key));
                    rows.map(Ok).collect()
                }
                Err(error) => vec![Err(error)],
            }
        })
    }
}

fn leaves_by_low_key(pages: &Pages) -> io::Result<BTreeMap<Vec<u8>, Vec<Leaf>>> {
    let mut leaves = BTreeMap::<_, Vec<Leaf>>::new();
    let mut linked = HashSet::new();
    let mut merging = HashSet::new();
    for (&id, page) in &pages.by_id {
        let Some(node) = read_node(pages, page)? else {
            continue;
        };
        // sled's default tree, which the store does not use, is one empty leaf.
        let is_empty_tree = node.low.is_empty() && node.high.is_empty() && node.rows.is_empty();
        if !node.children.is_empty() || is_empty_tree {
            linked.extend(node.children);
            continue;
        }
        if node.is_merging {
            merging.insert(id);
        }
        leaves.entry(node.low).or_default().push(Leaf {
            id,
            next: node.next,
            high: node.high,
            written_at: page.written_at,
            is_linked: false,
        });
    }
    // Page ids are reused, so an index entry refers to a leaf only if the key matches too.
    for (low, with_this_key) in &mut leaves {
        for leaf in with_this_key {
            leaf.is_linked =
                linked.contains(&(low.clone(), leaf.id)) && !merging.contains(&leaf.id);
        }
    }
    Ok(leaves)
}

/// `None` if the page is not a node.
fn read_node(pages: &Pages, page: &Page) -> io::Result<Option<Node>> {
    let Some((mut node, prefix)) = parse_node(&pages.body(page.node)?) else {
        return Ok(None);
    };
    for link in &page.links {
        apply_link(&mut node, &prefix, &pages.body(*link)?);
    }
    Ok(Some(node))
}

/// Returns the node and the prefix that is left out of all its keys.
fn parse_node(mut rest: &[u8]) -> Option<(Node, Vec<u8>)> {
    let rest = &mut rest;
    let next = varint(rest)?;
    let merging_child = varint(rest)?;
    let is_merging = *rest.split_off_first()?;
    let prefix_length = *rest.split_off_first()?;
    let mut node = Node {
        next,
        merging_child,
        is_merging: is_merging != 0,
        low: bytes(rest)?.to_vec(),
        high: bytes(rest)?.to_vec(),
        ..Node::default()
    };
    let prefix = node.low.get(..usize::from(prefix_length))?.to_vec();
    let is_leaf = *rest.split_off_first()? == 0;
    let keys: Vec<&[u8]> = (0..varint(rest)?)
        .map(|_| bytes(rest))
        .collect::<Option<_>>()?;
    for key in keys {
        let key = [&prefix, key].concat();
        if is_leaf {
            node.rows.insert(key, bytes(rest)?.to_vec());
        } else {
            node.children.push((key, varint(rest)?));
        }
    }
    Some((node, prefix))
}

fn apply_link(node: &mut Node, prefix: &[u8], mut rest: &[u8]) -> Option<()> {
    const SET: u8 = 0;
    const REMOVE: u8 = 1;
    const BEGIN_CHILD_MERGE: u8 = 2;
    const END_CHILD_MERGE: u8 = 3;
    const BEGIN_MERGE: u8 = 4;
    let rest = &mut rest;
    match *rest.split_off_first()? {
        SET => {
            let key = [prefix, bytes(rest)?].concat();
            node.rows.insert(key, bytes(rest)?.to_vec());
        }
        REMOVE => drop(node.rows.remove(&[prefix, bytes(rest)?].concat())),
        BEGIN_CHILD_MERGE => node.merging_child = varint(rest)?,
        END_CHILD_MERGE => {
            let merged = std::mem::take(&mut node.merging_child);
            node.children.retain(|(_, child)| *child != merged);
        }
        BEGIN_MERGE => node.is_merging = true,
        _ => {}
    }
    Some(())
}

/// Reads a byte string that is preceded by its length.
fn bytes<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(varint(rest)?).ok()?;
    rest.split_off(..length)
}
