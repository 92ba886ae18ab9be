use std::borrow::Cow;
use std::sync::LazyLock;

use base64::{Engine, prelude::BASE64_STANDARD};
use ring::digest::{SHA256, digest};

use super::model::Overview;

const HTML: &str = include_str!("assets/overview.html");
const STYLE: &str = include_str!("assets/overview.css");

/// The page's scripts, concatenated in dependency order.
const SCRIPT: &str = concat!(
    "'use strict';\n",
    include_str!("assets/elements.js"),
    include_str!("assets/words.js"),
    include_str!("assets/tables.js"),
    include_str!("assets/failovers.js"),
    include_str!("assets/plots.js"),
    include_str!("assets/page.js"),
);

/// The page and its Content Security Policy.
static PAGE: LazyLock<(String, String)> = LazyLock::new(|| {
    let body = HTML.replace("/* overview.css */", STYLE).replace("/* overview.js */", SCRIPT);
    let policy = format!(
        "default-src 'none'; connect-src 'self'; img-src data:; script-src 'sha256-{}'; \
         style-src 'sha256-{}'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        hash(SCRIPT),
        hash(STYLE)
    );
    (body, policy)
});

fn hash(text: &str) -> String {
    BASE64_STANDARD.encode(digest(&SHA256, text.as_bytes()))
}

/// A response to `GET`, independent of the web server. `examples/overview.rs` serves the page and
/// its data with axum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The names and values of the headers. `Content-Type` comes first.
    pub headers: [(&'static str, &'static str); 5],
    /// The body.
    pub body: Cow<'static, str>,
}

impl Response {
    /// The path of the page. The page loads its data from a relative URL, so any prefix works.
    pub const PAGE_PATH: &'static str = "/overview";

    /// The path of the data.
    pub const DATA_PATH: &'static str = "/overview.json";

    /// The page. It refreshes itself from [`Self::DATA_PATH`], and loads nothing else.
    pub fn page() -> Self {
        let (body, policy) = &*PAGE;
        Self { headers: headers("text/html; charset=utf-8", policy), body: body.as_str().into() }
    }

    /// The page's data.
    pub fn data(overview: &Overview) -> Self {
        // Serialization cannot fail, because an overview contains only strings and numbers.
        Self::relayed_data(serde_json::to_string(overview).unwrap_or_default())
    }

    /// The page's data, as JSON that another daemon has produced.
    pub fn relayed_data(json: String) -> Self {
        Self { headers: headers("application/json", "default-src 'none'"), body: json.into() }
    }
}

fn headers(content_type: &'static str, policy: &'static str) -> [(&'static str, &'static str); 5] {
    [
        ("Content-Type", content_type),
        ("Content-Security-Policy", policy),
        ("X-Content-Type-Options", "nosniff"),
        ("Cache-Control", "no-store"),
        ("Referrer-Policy", "no-referrer"),
    ]
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use super::*;
    use crate::poll_cache::PollCache;

    #[test]
    fn the_policy_allows_the_style_and_the_script_of_the_page_and_no_other() {
        let page = Response::page();
        let [_, (_, policy), ..] = page.headers;
        for (tag, kind) in [("style", "style-src"), ("script", "script-src")] {
            let (open, close) = (format!("<{tag}>"), format!("</{tag}>"));
            assert_eq!(page.body.matches(&format!("<{tag}")).count(), 1);
            assert_eq!(page.body.matches(&close).count(), 1);
            let (_, after) = page.body.split_once(&open).unwrap();
            let (content, _) = after.split_once(&close).unwrap();
            assert!(content.len() > 1000);
            assert!(policy.contains(&format!("{kind} 'sha256-{}'", hash(content))), "{policy}");
        }
        assert!(!policy.contains("unsafe"));
    }

    #[test]
    fn the_page_refers_to_nothing_but_the_data_beside_it() {
        let page = Response::page().body;
        let sites =
            page.matches("://").count() - page.matches("http://www.w3.org/2000/svg").count();
        assert_eq!(sites, 0);
        assert!(!page.contains("style=") && !page.contains("innerHTML"));
        assert!(page.contains("fetch('overview.json'"));
    }

    #[test]
    fn data_includes_the_verdict_and_is_never_cached() {
        let data = Response::data(
            &Overview { nameservices: vec![Default::default()], ..Default::default() }.judge(),
        );
        let read: Overview = serde_json::from_str(&data.body).unwrap();
        assert!(read.nameservices[0].verdict.is_some());
        assert!(data.headers.contains(&("Content-Type", "application/json")));
        for header in [("Cache-Control", "no-store"), ("X-Content-Type-Options", "nosniff")] {
            assert!(data.headers.contains(&header) && Response::page().headers.contains(&header));
        }
    }

    #[tokio::test]
    async fn readers_share_one_collection() {
        let (shared, collected) = (PollCache::default(), AtomicUsize::new(0));
        let read = || {
            shared.read(async {
                tokio::task::yield_now().await;
                collected.fetch_add(1, Relaxed);
                Overview { at_ms: 7, ..Overview::default() }
            })
        };
        assert!(shared.latest().is_none());
        let (one, other) = tokio::join!(read(), read());
        assert_eq!((one == other, collected.load(Relaxed)), (true, 1));
        assert_eq!(shared.latest().unwrap().0.at_ms, 7);
    }
}
