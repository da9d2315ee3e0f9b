//! Folds objects by the prefixes of their names until a map has room for them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::object::Object;

const SEGMENTS_MAX: usize = 4;

/// One object, or all objects of a kind whose names begin with `object.name`.
#[derive(Debug, PartialEq)]
pub(crate) struct Node<'a> {
    pub(crate) object: Object<'a>,
    pub(crate) members: Vec<Object<'a>>,
}

/// Long prefixes fold before short ones, and large families before small ones. `centre` is never folded.
pub(crate) fn fold<'a>(
    objects: Vec<Object<'a>>,
    centre: Option<Object<'a>>,
    nodes_max: usize,
) -> Vec<Node<'a>> {
    let single = |object| Node {
        object,
        members: vec![object],
    };
    let mut nodes: Vec<_> = objects
        .into_iter()
        .filter(|object| Some(*object) != centre)
        .map(single)
        .collect();
    for segments in (0..=SEGMENTS_MAX).rev() {
        let mut excess = (nodes.len() + usize::from(centre.is_some())).saturating_sub(nodes_max);
        if excess == 0 {
            break;
        }
        let mut families = BTreeMap::<_, Vec<_>>::new();
        for node in std::mem::take(&mut nodes) {
            match family(node.object, segments) {
                Some(family) => families.entry(family).or_default().push(node),
                None => nodes.push(node),
            }
        }
        let mut families: Vec<_> = families.into_iter().collect();
        families.sort_by_key(|(_, family)| Reverse(family.len()));
        for (object, family) in families {
            if excess > 0 && family.len() > 1 {
                excess = excess.saturating_sub(family.len() - 1);
                nodes.push(Node {
                    object,
                    members: family.into_iter().flat_map(|node| node.members).collect(),
                });
            } else {
                nodes.extend(family);
            }
        }
    }
    nodes.extend(centre.map(single));
    nodes.sort_by_key(|node| node.object);
    nodes
}

/// A segment ends after a separator, or before a number. With 0 segments, a family is a whole kind.
fn family(object: Object<'_>, segments: usize) -> Option<Object<'_>> {
    let Some(last) = segments.checked_sub(1) else {
        return Some(Object {
            vhost: "",
            name: "",
            ..object
        });
    };
    let pairs = object
        .name
        .bytes()
        .zip(object.name.bytes().skip(1).chain([0]));
    let mut ends = (1..).zip(pairs).filter(|(_, (byte, next))| {
        b".-_:/ ".contains(byte) || (byte.is_ascii_alphabetic() && next.is_ascii_digit())
    });
    Some(Object {
        name: object.name.get(..ends.nth(last)?.0)?,
        ..object
    })
}
