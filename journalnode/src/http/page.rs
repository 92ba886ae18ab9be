use std::collections::BTreeMap;
use std::time::SystemTime;

use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONNECTION, CONTENT_TYPE, EXPIRES, PRAGMA};
use axum::http::{Response, StatusCode, Uri};
use axum::response::IntoResponse;
use hadoop_process::logging::without_error_codes;

/// Returns a 200 response that must not be cached, like all of Hadoop's pages.
pub(super) fn page(content_type: &'static str, body: impl Into<Body>) -> Response<Body> {
    let now = httpdate::fmt_http_date(SystemTime::now());
    let headers = [(CONTENT_TYPE, content_type), (CACHE_CONTROL, "no-cache"), (PRAGMA, "no-cache")];
    (headers, [(EXPIRES, now)], body.into()).into_response()
}

/// The plain text content type, as Hadoop spells it.
pub(super) const TEXT: &str = "text/plain;charset=utf-8";

/// The HTML content type, as Hadoop spells it.
pub(super) const HTML: &str = "text/html;charset=utf-8";

/// The maximum length of an error text, in bytes. Some texts echo the client's request.
const MAX_MESSAGE_BYTES: usize = 8 << 10;

/// An error page in Jetty's format. The error text appears in the title and the body, but never in
/// the HTTP reason phrase.
pub(super) struct ErrorPage<'a> {
    pub(super) status: StatusCode,
    /// The error text, or the status's reason phrase if Hadoop gives no other text.
    pub(super) message: &'a str,
    /// The requested path.
    pub(super) path: &'a str,
    /// Jetty's name for the servlet that handled the request.
    pub(super) servlet: &'a str,
}

impl ErrorPage<'_> {
    pub(super) fn html(&self) -> String {
        let status = self.status.as_u16();
        let message = without_error_codes(self.message);
        let message = escape(cut(&message));
        let (path, servlet) = (escape(cut(self.path)), escape(self.servlet));
        format!(
            "<html>\n<head>\n\
             <meta http-equiv=\"Content-Type\" content=\"text/html;charset=ISO-8859-1\"/>\n\
             <title>Error {status} {message}</title>\n</head>\n\
             <body><h2>HTTP ERROR {status} {message}</h2>\n<table>\n\
             <tr><th>URI:</th><td>{path}</td></tr>\n\
             <tr><th>STATUS:</th><td>{status}</td></tr>\n\
             <tr><th>MESSAGE:</th><td>{message}</td></tr>\n\
             <tr><th>SERVLET:</th><td>{servlet}</td></tr>\n\
             </table>\n\n</body>\n</html>\n"
        )
    }

    pub(super) fn response(&self) -> Response<Body> {
        let headers = [
            (PRAGMA, "no-cache"),
            (CACHE_CONTROL, "must-revalidate,no-cache,no-store"),
            (CONTENT_TYPE, "text/html;charset=iso-8859-1"),
        ];
        let close = self.status.is_server_error().then_some([(CONNECTION, "close")]);
        (self.status, headers, close, Body::from(latin1(&self.html()))).into_response()
    }
}

/// Returns the error page for a request that did not reach a dedicated servlet.
pub(super) fn error_page(status: StatusCode, message: &str, path: &str) -> Response<Body> {
    ErrorPage { status, message, path, servlet: "default" }.response()
}

/// Returns an error page that shows only the status's reason phrase.
pub(super) fn plain_error(status: StatusCode, uri: &Uri) -> Response<Body> {
    error_page(status, status.canonical_reason().unwrap_or_default(), uri.path())
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_MESSAGE_BYTES)]
}

fn latin1(text: &str) -> Vec<u8> {
    text.chars().map(|c| u8::try_from(u32::from(c)).unwrap_or(b'?')).collect()
}

/// Escapes text for use in an element or a quoted attribute, with the same entities as Jetty.
pub(super) fn escape(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    text.replace('"', "&quot;").replace('\'', "&apos;")
}

/// A request's query parameters, decoded as by a servlet container: `+` is a space, `%xx` is UTF-8,
/// and the first value of a repeated name wins.
#[derive(Debug, Default)]
pub(super) struct Query(BTreeMap<String, String>);

impl Query {
    pub(super) fn parse(query: Option<&str>) -> Self {
        let mut parameters = BTreeMap::new();
        for (name, value) in url::form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
            parameters.entry(name.into_owned()).or_insert(value.into_owned());
        }
        Self(parameters)
    }

    /// Returns a parameter without trimming it. The value may be empty.
    pub(super) fn value(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Returns a trimmed parameter; an empty one counts as absent (`ServletUtil.getParameter`).
    pub(super) fn trimmed(&self, name: &str) -> Option<&str> {
        self.value(name).map(str::trim).filter(|value| !value.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jn_125_error_page_has_the_same_length_as_in_jetty() {
        let page = ErrorPage {
            status: StatusCode::NOT_FOUND,
            message: "No edit log found starting at txid 99999999",
            path: "/getJournal",
            servlet: "getJournal",
        };
        assert_eq!(page.html().len(), 478);
        assert!(
            page.html().contains("<title>Error 404 No edit log found starting at txid 99999999<")
        );
    }

    #[test]
    fn client_input_is_escaped_and_truncated() {
        let long = format!("<b>{}", "é".repeat(MAX_MESSAGE_BYTES));
        let page = ErrorPage {
            status: StatusCode::INTERNAL_SERVER_ERROR,
            message: &long,
            path: "/<i>",
            servlet: "x",
        };
        let html = page.html();
        assert!(!html.contains("<b>") && !html.contains("<i>"));
        assert!(html.len() < 5 * MAX_MESSAGE_BYTES);
        assert_eq!(latin1("é€"), [0xe9, b'?']);
    }

    #[test]
    fn script_markup_is_escaped() {
        assert_eq!(
            escape("<script a='\"'>&</script>"),
            "&lt;script a=&apos;&quot;&apos;&gt;&amp;&lt;/script&gt;"
        );
        assert_eq!(escape("edits π"), "edits π");
    }

    #[test]
    fn parameters_are_decoded_and_the_first_value_wins() {
        let query = Query::parse(Some("jid=a%3Ab+c&jid=other&flag&empty=&bad=%zz"));
        assert_eq!(query.value("jid"), Some("a:b c"));
        assert_eq!(query.value("flag"), Some(""));
        assert_eq!(query.value("bad"), Some("%zz"));
        assert_eq!(query.value("absent"), None);
        assert_eq!(query.trimmed("empty"), None);
    }
}
