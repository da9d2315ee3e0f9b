use super::*;

fn owner(installation: &str, name: &str, uid: &str) -> Owner {
    Owner {
        installation: installation.to_owned(),
        namespace: "shop".to_owned(),
        name: name.to_owned(),
        uid: uid.to_owned(),
        created: true,
    }
}

#[test]
fn only_an_owner_that_is_gone_or_named_in_the_annotation_loses_its_object() {
    use Holder::{Gone, Leaving, OutOfReach, Present};
    let me = owner("east", "orders", "1");
    let (predecessor, twin) = (owner("east", "orders", "0"), owner("east", "twin", "2"));
    let foreign = owner("west", "orders", "3");
    for (recorded, holder, take_over, expected) in [
        (&me, Present, None, "held"),
        (&predecessor, Gone, None, "inherited"),
        (&twin, Gone, None, "free"),
        (&twin, Leaving, None, "OwnerLeaving"),
        (&twin, Present, None, "Conflict"),
        (&twin, Present, Some("east"), "Conflict"),
        (&twin, OutOfReach, Some("east"), "inherited"),
        (&foreign, OutOfReach, None, "OwnedElsewhere"),
        (&foreign, OutOfReach, Some("true"), "OwnedElsewhere"),
        (&foreign, OutOfReach, Some("east"), "OwnedElsewhere"),
        (&foreign, OutOfReach, Some("west"), "inherited"),
    ] {
        let outcome = match claim(&me, recorded, holder, take_over, "Topic") {
            Claim::Held { .. } => "held",
            Claim::Inherited => "inherited",
            Claim::Free => "free",
            Claim::Pending(cause) | Claim::Refused(cause) => cause.reason,
        };
        assert_eq!(outcome, expected, "{recorded:?} {holder:?} {take_over:?}");
    }
}
