//! `amqpctl` and the other client verbs, against one local broker.

mod closing;
mod definitions;
mod escaping;
mod help;

use std::process::Command;

use reqwest::{Method, RequestBuilder};
use serde_json::Value;

use super::{Cluster, Offset, Place, one_sentence, refused};

/// A cluster of one broker. The fields are dropped in this order.
struct Broker {
    _cluster: Cluster,
    offset: Offset,
    place: Place,
}

impl Broker {
    fn start() -> Self {
        Self::with_config("")
    }

    /// `config` is the inside of a YAML flow mapping.
    fn with_config(config: &str) -> Self {
        let place = Place::with(&format!(
            "apiVersion: millrace.dev/v1alpha1\nkind: BrokerCluster\nmetadata: {{ name: shop }}\n\
             spec: {{ replicas: 1, storage: {{ size: 1Gi }}, config: {{ {config} }} }}\n"
        ));
        let offset = Offset::claim();
        Self {
            _cluster: Cluster::start(&place, &offset),
            offset,
            place,
        }
    }

    fn management(&self) -> String {
        format!("127.0.0.1:{}", 15672 + self.offset.offset)
    }

    /// `millrace` with `words`, pointed at this broker.
    fn verb(&self, words: &[&str]) -> Command {
        let mut command = millrace(words);
        let management = format!("http://guest:guest@{}", self.management());
        let admin = format!("127.0.0.1:{}", 9644 + self.offset.offset);
        command.env("MILLRACE_MANAGEMENT", management);
        command.env("MILLRACE_ADMIN", admin);
        command
    }

    /// Standard output of a verb that succeeds.
    fn printed(&self, words: &[&str]) -> String {
        succeeded(&mut self.verb(words))
    }

    /// A request to the management API, as `user` with `password`.
    fn request_as(&self, user: &str, password: &str, method: Method, path: &str) -> RequestBuilder {
        let client = api::http::builder(&Default::default())
            .unwrap()
            .no_proxy()
            .build()
            .unwrap();
        let url = format!("http://{}/api{path}", self.management());
        client.request(method, url).basic_auth(user, Some(password))
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.request_as("guest", "guest", method, path)
    }

    async fn get(&self, path: &str) -> Value {
        let (status, body) = answer(self.request(Method::GET, path)).await;
        assert_eq!(status, 200, "{path}: {body}");
        body
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.place.path("data/broker-0.log")).unwrap()
    }
}

fn millrace(words: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_millrace"));
    command.args(words);
    command
}

fn succeeded(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {text}");
    String::from_utf8(output.stdout).unwrap()
}

/// Status and body; the body is `null` where it is no JSON.
async fn answer(request: RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    let status = response.status().as_u16();
    (status, response.json().await.unwrap_or_default())
}

/// The expected texts are those of `rabbitmqctl` 4.2.5, which fails on lists in CSV.
#[test]
fn formatters_print_what_rabbitmqctl_prints() {
    let broker = Broker::start();
    let ctl = |line: &str| broker.printed(&line.split(' ').collect::<Vec<_>>());
    let added: Value =
        serde_json::from_str(&ctl("amqpctl add_user a,b p --formatter json")).unwrap();
    assert_eq!(added["result"], "ok");
    assert!(added["node"].is_string(), "{added}");
    assert_eq!(
        ctl("amqpctl list_users --formatter json"),
        "[\n{\"user\":\"a,b\",\"tags\":[]}\n,{\"user\":\"guest\",\"tags\":[\"administrator\"]}\n]\n"
    );
    assert_eq!(
        ctl("amqpctl --formatter=csv list_users"),
        "\"user\",\"tags\"\n\"a,b\",\"[]\"\n\"guest\",\"[administrator]\"\n"
    );
    assert_eq!(ctl("amqpctl list_queues --formatter json"), "[\n]\n");
    let spaced = ctl("amqpctl list_exchanges name type durable");
    assert_eq!(ctl("amqpctl list_exchanges name,type, durable"), spaced);
    assert_eq!(ctl("amqpctl add_vhost v --formatter csv"), "");
    let pinged = ctl("amqpctl ping --formatter json");
    assert_eq!(pinged, "{\"message\":\"Ping succeeded\"}\n");
    let version: Value = serde_json::from_str(&ctl("amqpctl version --formatter json")).unwrap();
    assert_eq!(version["value"]["version"], ctl("amqpctl version").trim());
    let text = refused(&mut broker.verb(&["amqpctl", "list_users", "--formatter", "erlang"]));
    one_sentence(&text);
    assert!(text.contains("use json, csv or table"), "{text}");
}
