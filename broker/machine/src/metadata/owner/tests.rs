use super::*;

fn topic(name: &str) -> Owned {
    Owned {
        kind: Kind::Topic,
        vhost: String::new(),
        name: name.to_owned(),
    }
}

fn own(image: &mut Image, name: &str, owner: Option<(&str, bool)>) {
    let expected = image.owners.get(&topic(name)).cloned();
    let owner = owner.map(|(uid, created)| Owner {
        installation: "east".to_owned(),
        namespace: "shop".to_owned(),
        name: name.to_owned(),
        uid: uid.to_owned(),
        created,
    });
    swap(image, topic(name), expected.as_deref(), owner).unwrap();
}

/// The length of the object's manifest afterwards.
fn record(image: &mut Image, name: &str, uid: &str, bytes: usize) -> Option<usize> {
    set_applied(image, topic(name), uid, Some(" ".repeat(bytes).into()));
    image.applied.get(&topic(name)).map(|text| text.len())
}

#[test]
fn a_manifest_comes_and_goes_with_its_owner() {
    let image = &mut Image::default();
    assert_eq!(record(image, "a", "1", 1), None);
    own(image, "a", Some(("1", false)));
    assert_eq!(record(image, "a", "1", 2), Some(2));
    own(image, "a", Some(("1", true)));
    assert_eq!(record(image, "a", "2", 3), Some(2));
    own(image, "a", Some(("2", false)));
    assert!(image.applied.is_empty());
    assert_eq!(record(image, "a", "2", 3), Some(3));
    own(image, "a", None);
    assert_eq!(image.applied, Applied::default());
}

#[test]
fn a_manifest_beyond_the_total_removes_the_old_one() {
    let image = &mut Image::default();
    own(image, "a", Some(("1", true)));
    own(image, "b", Some(("2", true)));
    record(image, "a", "1", (32 << 20) - 2);
    assert_eq!(record(image, "b", "2", 1), Some(1));
    assert_eq!(record(image, "b", "2", 2), Some(2));
    assert_eq!(record(image, "b", "2", 3), None);
    record(image, "a", "1", 5);
    assert_eq!(record(image, "b", "2", 3), Some(3));
    let snapshot = serde_json::to_string(&image.applied).unwrap();
    let restored: Applied = serde_json::from_str(&snapshot).unwrap();
    assert_eq!(restored, image.applied);
}
