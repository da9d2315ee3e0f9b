//! Topic exchange: words between dots, `*` is one word, `#` is none or more (RabbitMQ:
//! `rabbit_exchange_type_topic`).
//!
//! The key `""` has no words at all; a word between two dots may be empty.
//!
//! In a sorted map all patterns that begin with the same words are neighbours, so it is a tree of words too:
//! the node of `a.*` are the patterns from `a.*.` on. A search goes only into nodes whose words the
//! key can begin with, and into each once, whatever `#` there are on the way. A node with few patterns is not
//! searched: each is tried.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::ops::Bound;

use imbl::OrdMap;

const ONE: &str = "*";
const MANY: &str = "#";
/// To try so many patterns costs less than to look for the three words that can follow.
const FEW: usize = 2;

/// What is kept under the patterns that match `key`.
pub(super) fn matching<'a, P, T>(patterns: &'a OrdMap<P, T>, key: &str) -> Vec<&'a T>
where
    P: Ord + Borrow<str>,
{
    let words: Vec<&str> = words(key).collect();
    let mut found = Vec::new();
    if words.is_empty() {
        found.extend(patterns.get(""));
    }
    // Nodes to search, each with the numbers of words that the way there can have taken.
    let mut nodes = vec![(String::new(), vec![0])];
    while let Some((node, taken)) = nodes.pop() {
        for (word, taken) in steps(&words, &taken) {
            let mut pattern = format!("{node}{word}");
            // One empty word would be written as none is: there is no such pattern.
            if taken.last() == Some(&words.len()) && !pattern.is_empty() {
                found.extend(patterns.get(pattern.as_str()));
            }
            pattern.push('.');
            let below: Vec<_> = below(patterns, &pattern).take(FEW + 1).collect();
            if below.len() > FEW {
                nodes.push((pattern, taken));
            } else {
                let matching = below
                    .into_iter()
                    .filter(|(rest, _)| takes_all(rest, &words, &taken));
                found.extend(matching.map(|(_, kept)| kept));
            }
        }
    }
    found
}

/// Whether one pattern matches `key`.
pub(super) fn matches(pattern: &str, key: &str) -> bool {
    if pattern.is_empty() {
        return key.is_empty();
    }
    takes_all(pattern, &words(key).collect::<Vec<_>>(), &[0])
}

/// Why `pattern` does not match `key`.
pub(super) fn explain_miss(pattern: &str, key: &str) -> String {
    let fixed = words(pattern).take_while(|wanted| *wanted != MANY);
    let mut pairs = (1..).zip(fixed.zip(words(key)));
    if let Some((number, (wanted, word))) =
        pairs.find(|(_, (wanted, word))| *wanted != ONE && wanted != word)
    {
        return format!(
            "word {number} of the routing key is '{word}', and the pattern needs '{wanted}'"
        );
    }
    let (given, needed) = (
        words(key).count(),
        words(pattern).filter(|word| *word != MANY).count(),
    );
    let noun = if given == 1 { "word" } else { "words" };
    if words(pattern).all(|word| word != MANY) {
        format!("the routing key has {given} {noun}, and the pattern needs {needed}")
    } else if given < needed {
        format!("the routing key has {given} {noun}, and the pattern needs at least {needed}")
    } else {
        "the routing key does not match the words after the pattern's #".to_owned()
    }
}

/// The words that can follow in a pattern, and how many of the key's are taken then: in rising order.
fn steps<'a>(words: &[&'a str], taken: &[usize]) -> BTreeMap<&'a str, Vec<usize>> {
    let mut steps: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for from in taken {
        let Some(word) = words.get(*from) else {
            continue;
        };
        steps.entry(ONE).or_default().push(from + 1);
        // In a key these are words like any other, and wildcards take them anyway.
        if *word != ONE && *word != MANY {
            steps.entry(word).or_default().push(from + 1);
        }
    }
    if let Some(least) = taken.first() {
        steps.insert(MANY, (*least..=words.len()).collect());
    }
    steps
}

/// The patterns of a node, each without what they begin with.
fn below<'a, P: Ord + Borrow<str>, T>(
    patterns: &'a OrdMap<P, T>,
    node: &str,
) -> impl Iterator<Item = (&'a str, &'a T)> {
    let from = patterns.range::<_, str>((Bound::Included(node), Bound::Unbounded));
    from.map_while(move |(pattern, kept)| Some((pattern.borrow().strip_prefix(node)?, kept)))
}

/// Whether the `rest` of a pattern can take all words of the key that its beginning has not `taken`.
fn takes_all(rest: &str, words: &[&str], taken: &[usize]) -> bool {
    let mut taken = taken.to_vec();
    for wanted in rest.split('.') {
        match taken.first() {
            None => return false,
            Some(least) if wanted == MANY => taken = (*least..=words.len()).collect(),
            Some(_) => taken.retain_mut(|from| {
                let word = words.get(*from);
                *from += 1;
                word.is_some_and(|word| wanted == ONE || wanted == *word)
            }),
        }
    }
    taken.last() == Some(&words.len())
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let text = (!text.is_empty()).then_some(text);
    text.into_iter().flat_map(|text| text.split('.'))
}
