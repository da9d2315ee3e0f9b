//! An S3 server in memory, with its faults. It knows only the requests that the brokers make.

mod bucket;
mod content;
mod harm;
mod http;
mod s3;

use std::cell::{Cell, RefCell};
use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::Rc;
use std::time::Duration;

use simulated_os::host::Host;
use simulated_os::net::{Listener, Stream};
use simulated_os::{Changes, random, task, time};

use self::bucket::Bucket;
pub(crate) use self::bucket::Harm;
use self::content::Content;
use self::http::{Request, Response};
use crate::cluster::Cluster;

pub(crate) const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 2, 0, 1);
const PORT: u16 = 9000;
pub(crate) const ENDPOINT: &str = "http://10.2.0.1:9000";
/// In the directory of each host.
pub(crate) const KEYS_FOLDER: &str = "keys";
/// The bucket of the cluster that the faults hit.
const MAIN: &str = "main";

/// A workload with these settings gets a store.
pub(crate) const SETTINGS: [(&str, &str); 3] = [
    ("millrace.object.store.url", "s3://main"),
    ("millrace.object.store.endpoint", ENDPOINT),
    ("millrace.object.store.credentials.dir", KEYS_FOLDER),
];

/// Longer than a broker waits for an answer.
const LATE_MS_MAX: u64 = 40_000;

pub(crate) struct Store {
    main: RefCell<Bucket>,
    /// The bucket `copy-N` has the index N. No fault hits these.
    copies: RefCell<Vec<Bucket>>,
    delay_ms_max: u64,
    /// Each present trouble, which hits one in so many requests.
    troubles: RefCell<Vec<(Trouble, u64)>>,
    /// The only content that this run loses for good. The brokers rebuild each from the others.
    mendable: Content,
    pub(crate) losses: Cell<Losses>,
    /// The keys of the objects that a fault has removed or damaged for good.
    destroyed: RefCell<Vec<String>>,
    uploads: Changes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// The connection closes before the request takes effect.
    Refusal,
    ServerError,
    /// The request takes effect.
    LostAnswer,
    /// The request takes effect after its client has given up.
    LatePut,
}

/// The permanent losses of the store.
#[derive(Clone, Copy, Default)]
pub(crate) struct Losses {
    pub(crate) has_missing: bool,
    /// No listing shows this damage.
    pub(crate) has_flipped_bit: bool,
}

/// The main bucket at one instant, with each object put back that a fault has only borrowed.
pub(crate) struct Snapshot {
    pub(crate) url: String,
    pub(crate) losses: Losses,
}

impl Store {
    pub(crate) fn start(cluster: &Cluster) -> Rc<Self> {
        for broker in &cluster.brokers {
            give_keys(&broker.host);
        }
        let has_backup =
            (cluster.brokers[0].settings.borrow()).contains_key("millrace.backup.enable");
        let store = Rc::new(Self {
            main: RefCell::default(),
            copies: RefCell::default(),
            delay_ms_max: *random::pick(&[1, 20, 20, 150]),
            troubles: RefCell::default(),
            mendable: Content::draw_mendable(has_backup),
            losses: Cell::default(),
            destroyed: RefCell::default(),
            uploads: Changes::default(),
        });
        task::spawn(Rc::clone(&store).listen()).detach();
        store
    }

    pub(crate) async fn suffer(&self, trouble: Trouble, lasts: Duration) {
        let one_in = match trouble {
            Trouble::Refusal => 1,
            _ => *random::pick(&[1, 2, 5]),
        };
        self.troubles.borrow_mut().push((trouble, one_in));
        time::sleep(lasts).await;
        let mut troubles = self.troubles.borrow_mut();
        let at = troubles
            .iter()
            .position(|active| *active == (trouble, one_in));
        troubles.remove(at.expect("it was added"));
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot {
            url: self.add(self.main.borrow().unharmed()),
            losses: self.losses.get(),
        }
    }

    /// Returns the URL of a new, empty bucket.
    pub(crate) fn add_bucket(&self) -> String {
        self.add(Bucket::default())
    }

    fn add(&self, bucket: Bucket) -> String {
        let mut copies = self.copies.borrow_mut();
        copies.push(bucket);
        format!("s3://copy-{}", copies.len() - 1)
    }

    async fn listen(self: Rc<Self>) {
        let listener = Listener::bind(SocketAddrV4::new(ADDRESS, PORT)).expect("the port is free");
        loop {
            let stream = listener.accept().await;
            task::spawn(Rc::clone(&self).serve(stream)).detach();
        }
    }

    /// Ends with the connection.
    async fn serve(self: Rc<Self>, stream: Stream) -> Option<()> {
        loop {
            let request = Request::read(&stream).await?;
            self.delay().await;
            let response = match self.draw_trouble(&request) {
                None => self.answer(&request),
                Some(Trouble::Refusal) => return None,
                Some(Trouble::ServerError) => Response::new(*random::pick(&[500, 502, 503])),
                Some(Trouble::LostAnswer) => {
                    self.answer(&request);
                    if random::one_in(4) {
                        stream.read().await.ok()?;
                    }
                    return None;
                }
                Some(Trouble::LatePut) => {
                    let _open = random::one_in(4).then_some(stream);
                    time::sleep(random::millis(0..=LATE_MS_MAX)).await;
                    self.answer(&request);
                    return None;
                }
            };
            self.delay().await;
            stream.write_all(&response.encode(&request)).await.ok()?;
        }
    }

    async fn delay(&self) {
        let factor = if random::one_in(50) { 10 } else { 1 };
        time::sleep(random::millis(0..=self.delay_ms_max * factor) / 2).await;
    }

    fn draw_trouble(&self, request: &Request) -> Option<Trouble> {
        let hits = |(trouble, one_in): &(Trouble, u64)| {
            (*trouble != Trouble::LatePut || request.method == "PUT") && random::one_in(*one_in)
        };
        let troubles = self.troubles.borrow();
        troubles.iter().copied().find(hits).map(|trouble| trouble.0)
    }

    fn answer(&self, request: &Request) -> Response {
        if request.bucket == MAIN {
            let response = s3::answer(&mut self.main.borrow_mut(), request);
            self.uploads.notify();
            return response;
        }
        let mut copies = self.copies.borrow_mut();
        let index = request.bucket.strip_prefix("copy-");
        match index.and_then(|index| copies.get_mut(index.parse::<usize>().ok()?)) {
            Some(copy) => s3::answer(copy, request),
            None => Response::new(404).with_body("<Error><Code>NoSuchBucket</Code></Error>"),
        }
    }
}

impl Losses {
    pub(crate) fn has_any(self) -> bool {
        self.has_missing || self.has_flipped_bit
    }
}

/// The store checks no signature.
pub(crate) fn give_keys(host: &Host) {
    let folder = host.directory().join(KEYS_FOLDER);
    fs::create_dir_all(&folder).expect("the host has a directory");
    for name in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] {
        fs::write(folder.join(name), "simulated").expect("the host has a directory");
    }
}
