use broker_auth::Author;
use broker_queue_store::values::json;
use machine::metadata::image::ExchangeKind;
use machine::metadata::policy::{ApplyTo, Policy};
use serde_json::json;

use super::*;

fn put(vhost: &mut Vhost, component: &str, name: &str, given: &serde_json::Value) {
    let checked = parameter::check(component, name, &json::value(given).unwrap()).unwrap();
    let record = Record {
        author: Author::broker("definitions"),
        passwords: None,
    };
    let of = vhost.parameters.entry(component.into()).or_default();
    of.insert(name.into(), parameter::stored(checked.value, &record));
}

fn federate(vhost: &mut Vhost, key: &str, value: &str) {
    let policy = Policy {
        name: "p".into(),
        pattern: "".into(),
        apply_to: ApplyTo::All,
        priority: 0,
        definition: Table::from([(key.to_owned(), Value::String(value.to_owned()))]),
    };
    vhost.policies.insert("p".into(), Arc::new(policy));
}

fn declare(vhost: &mut Vhost, name: &str, internal: bool) {
    let exchange = Exchange {
        name: name.into(),
        kind: ExchangeKind::Topic,
        durable: true,
        auto_delete: false,
        internal,
        arguments: Table::new(),
    };
    vhost.exchanges.insert(name.into(), Arc::new(exchange));
}

#[test]
fn the_catalog_follows_each_change_as_a_walk_would() {
    let (mut catalog, mut vhost) = (Catalog::default(), Vhost::default());
    let mut expect = |vhost: &Vhost, expected: &str| {
        let mut image = Image::default();
        image.vhosts.insert("/".into(), Arc::new(vhost.clone()));
        catalog.follow(Arc::new(image));
        assert_eq!(catalog.transfers, of_vhost(&"/".into(), vhost));
        let keys = catalog.transfers.keys();
        let keys = keys.map(|key| format!("{}<{}:{}", key.name, key.upstream, key.upstream_name));
        assert_eq!(keys.collect::<Vec<_>>().join(" "), expected);
    };
    declare(&mut vhost, "a", false);
    federate(&mut vhost, "federation-upstream-set", "all");
    expect(&vhost, "");
    put(&mut vhost, UPSTREAM, "eu", &json!({ "uri": "amqp://eu" }));
    put(
        &mut vhost,
        UPSTREAM,
        "us",
        &json!({ "uri": "amqp://us", "exchange": "x" }),
    );
    expect(&vhost, "a<eu:a a<us:x");
    for (name, internal) in [("b", false), ("", false), ("inner", true)] {
        declare(&mut vhost, name, internal);
    }
    vhost.exchanges.remove("a");
    expect(&vhost, "b<eu:b b<us:x");
    federate(&mut vhost, "federation-upstream-pattern", "^u");
    expect(&vhost, "b<us:x");
    let set = json!([{ "upstream": "eu", "exchange": "y" }, { "upstream": "eu" }, { "upstream": "none" }]);
    put(&mut vhost, UPSTREAM_SET, "s", &set);
    federate(&mut vhost, "federation-upstream-set", "s");
    expect(&vhost, "b<eu:b b<eu:y");
    vhost.parameters.clear();
    expect(&vhost, "");
}
