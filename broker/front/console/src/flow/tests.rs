use super::fold::fold;
use super::*;

#[test]
fn the_largest_family_folds_first_and_the_centre_stays() {
    let names = ["a.1", "a.2", "a.3", "a.4", "b.1", "b.2", "c"];
    let folded = |nodes_max| {
        let nodes = fold(
            names.map(Object::topic).to_vec(),
            Some(Object::topic("a.4")),
            nodes_max,
        );
        nodes
            .iter()
            .map(|node| format!("{}={}", node.object.name, node.members.len()))
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(folded(7), "a.1=1 a.2=1 a.3=1 a.4=1 b.1=1 b.2=1 c=1");
    assert_eq!(folded(5), "a.=3 a.4=1 b.1=1 b.2=1 c=1");
    assert_eq!(folded(4), "a.=3 a.4=1 b.=2 c=1");
    assert_eq!(folded(3), "=6 a.4=1");
}

#[test]
fn a_neighbourhood_follows_edges_in_both_directions() {
    let edge = |(from, to)| Edge {
        from: Object::topic(from),
        to: Object::topic(to),
        way: Way::Feed,
        rate: None,
    };
    let edges = [("a", "b"), ("b", "c"), ("d", "c"), ("d", "e")].map(edge);
    assert_eq!(
        around(&edges, Object::topic("b"), 2),
        ["a", "b", "c", "d"].map(Object::topic).into()
    );
}
