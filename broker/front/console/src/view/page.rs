//! The content of one page.

use askama::Template;
use axum::http::StatusCode;

use super::{Block, Card, Command, Form, Line, Link, Notice, Span, Text, Tile, line};
use crate::input::Input;
use crate::object::Object;
use crate::problem::Problem;

pub(crate) enum Reply {
    Page(Box<Page>),
    Redirect(Link),
    Download { name: String, bytes: Vec<u8> },
}

#[derive(Default, Template)]
#[template(path = "page.html")]
pub(crate) struct Page {
    pub(super) status: StatusCode,
    pub(super) title: Text,
    /// The browser loads it again every 2 s.
    pub(super) is_live: bool,
    /// A link has filled in a part of its GET form, which the user has not sent yet.
    is_prefilled: bool,
    parent: Line,
    badges: Line,
    lead: Line,
    actions: Line,
    notices: Vec<Notice>,
    tiles: Vec<Tile>,
    cards: Vec<Card>,
    command: Option<Command>,
}

impl Page {
    pub(crate) fn new(title: &str) -> Self {
        Self {
            title: Text::new(title),
            ..Self::default()
        }
    }

    /// The page of an object.
    pub(crate) fn of(object: Object<'_>) -> Self {
        let vhost = (!matches!(object.vhost, "" | "/"))
            .then(|| Span::tag(format!("vhost {}", object.vhost)));
        Self::new(object.label())
            .under(object.kind.plural())
            .badge(vhost)
            .live(true)
    }

    /// A page below that of an object.
    pub(crate) fn about(object: Object<'_>, title: &str) -> Self {
        let page = Self::new(title).under(object.kind.plural());
        Self {
            parent: line![page.parent, " / ", object.span()],
            ..page
        }
    }

    pub(crate) fn of_problem(problem: Problem) -> Self {
        let title = match problem.status {
            StatusCode::NOT_FOUND => "Not found",
            StatusCode::FORBIDDEN => "Not allowed",
            StatusCode::SERVICE_UNAVAILABLE => "No answer",
            _ => "The request has failed",
        };
        Self::new(title).under("").problem(problem)
    }

    /// `section` is the path of an entry of the navigation.
    pub(crate) fn under(self, section: &'static str) -> Self {
        Self {
            parent: Span::whole(super::layout::title_of(section))
                .link(Link::to(section))
                .into(),
            ..self
        }
    }

    pub(crate) fn live(self, is_live: bool) -> Self {
        Self { is_live, ..self }
    }

    pub(crate) fn badge(self, badge: impl Into<Line>) -> Self {
        Self {
            badges: self.badges.and(badge),
            ..self
        }
    }

    pub(crate) fn lead(self, lead: impl Into<Line>) -> Self {
        Self {
            lead: lead.into(),
            ..self
        }
    }

    pub(crate) fn action(self, action: impl Into<Line>) -> Self {
        Self {
            actions: self.actions.and(action),
            ..self
        }
    }

    pub(crate) fn notices(mut self, notices: impl IntoIterator<Item = Notice>) -> Self {
        self.notices.extend(notices);
        self
    }

    pub(crate) fn tile(mut self, tile: impl Into<Option<Tile>>) -> Self {
        self.tiles.extend(tile.into());
        self
    }

    pub(crate) fn card(mut self, card: impl Into<Option<Card>>) -> Self {
        self.cards.extend(card.into());
        self
    }

    pub(crate) fn command(self, command: Command) -> Self {
        Self {
            command: Some(command),
            ..self
        }
    }

    /// Shows the problem beside its field, or else above the content.
    pub(crate) fn problem(mut self, problem: Problem) -> Self {
        self.status = problem.status;
        let mut blocks = self.cards.iter_mut().flat_map(|card| &mut card.blocks);
        if !blocks.any(|block| {
            if let Block::Form(form) = block {
                form.show_problem(&problem)
            } else {
                false
            }
        }) {
            self.notices.insert(0, problem.into());
        }
        self
    }

    pub(crate) fn prefilled(self) -> Self {
        Self {
            is_prefilled: true,
            ..self
        }
    }

    /// The refusal of the first `unread` field of a GET form. A page with a problem has no results that could mislead.
    pub(crate) fn dropped_from_query(&self, unread: &[&str]) -> Option<Problem> {
        let has_results = self.status.is_success() && !self.is_prefilled;
        let mut forms = self.forms().filter(|form| has_results && form.is_get());
        forms.find_map(|form| form.dropped(unread))
    }

    pub(crate) fn dropped_from_post(&self, unread: &[&str]) -> Option<Problem> {
        let mut forms = self.forms().filter(|form| !form.is_get());
        forms.find_map(|form| form.dropped(unread))
    }

    /// Keeps the heading and the GET forms.
    pub(crate) fn without_results(mut self) -> Self {
        for card in &mut self.cards {
            card.blocks
                .retain(|block| matches!(block, Block::Form(form) if form.is_get()));
        }
        self.cards.retain(|card| !card.blocks.is_empty());
        Self {
            is_live: false,
            notices: Vec::new(),
            tiles: Vec::new(),
            command: None,
            ..self
        }
    }

    fn forms(&self) -> impl Iterator<Item = &Form> {
        let blocks = self.cards.iter().flat_map(|card| &card.blocks);
        blocks.filter_map(|block| match block {
            Block::Form(form) => Some(form),
            _ => None,
        })
    }

    /// Shows the content of a form that cannot be shown again, so that the user can copy it.
    pub(crate) fn unsent(self, form: Option<&Input>) -> Self {
        let fields = form.iter().flat_map(|form| &form.fields);
        let typed = fields.filter(|(name, value)| {
            !value.is_empty() && !["token", "password", "shown"].contains(&&**name)
        });
        typed.fold(self, |page, (name, value)| {
            page.card(Card::new(&format!("Your input: {name}")).code(&value.replace("\r\n", "\n")))
        })
    }

    pub(crate) fn is_unavailable(&self) -> bool {
        self.status == StatusCode::SERVICE_UNAVAILABLE
    }

    pub(super) fn has_chart(&self) -> bool {
        self.cards
            .iter()
            .flat_map(|card| &card.blocks)
            .any(|block| matches!(block, Block::Chart(_)))
    }

    pub(super) fn has_map(&self) -> bool {
        self.cards
            .iter()
            .flat_map(|card| &card.blocks)
            .any(|block| matches!(block, Block::Map(_)))
    }
}

impl Reply {
    /// Leads to `link`, which then confirms the change.
    pub(crate) fn done(link: Link, change: &str) -> Self {
        Self::Redirect(link.with("done", change))
    }
}

impl From<Page> for Reply {
    fn from(page: Page) -> Self {
        Self::Page(Box::new(page))
    }
}
