//! Serves the overview page on loopback with states from files, as a daemon would with its own:
//!
//! ```text
//! cargo run --package hadoop-health --example overview -- FOLDER [PORT]
//! ```
//!
//! `FOLDER/NAME.json` is at `/NAME/overview`. Its clock continues for half a minute and then starts
//! again, so that a failover under way stays one.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use std::{env, fs};

use axum::Router;
use axum::extract::{self, State};
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::get;
use hadoop_health::overview::{Overview, Response};
use tokio::net::TcpListener;

type BoxError = Box<dyn std::error::Error>;

const LOOP_MS: u128 = 30_000;

/// All states by their names.
struct States {
    by_name: BTreeMap<String, Overview>,
    started: Instant,
}

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let mut arguments = env::args_os().skip(1);
    let folder = arguments.next().ok_or("which folder has the states?")?;
    let port = arguments.next().map_or(Ok(0), |port| port.to_string_lossy().parse())?;
    let states = Arc::new(States { by_name: read(Path::new(&folder))?, started: Instant::now() });
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
    let address = listener.local_addr()?;
    for name in states.by_name.keys() {
        println!("http://{address}/{name}{}", Response::PAGE_PATH);
    }
    axum::serve(listener, router(states)).await?;
    Ok(())
}

fn read(folder: &Path) -> Result<BTreeMap<String, Overview>, BoxError> {
    let mut states = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let path: PathBuf = entry?.path();
        if path.extension() == Some(OsStr::new("json")) {
            let state = serde_json::from_slice(&fs::read(&path)?)
                .map_err(|error| format!("{}: {error}", path.display()))?;
            let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            states.insert(name, state);
        }
    }
    Ok(states)
}

fn router(states: Arc<States>) -> Router {
    Router::new()
        .route(&format!("/{{name}}{}", Response::PAGE_PATH), get(page))
        .route(&format!("/{{name}}{}", Response::DATA_PATH), get(data))
        .with_state(states)
}

async fn page() -> impl IntoResponse {
    let page = Response::page();
    (page.headers, page.body)
}

async fn data(
    State(states): State<Arc<States>>,
    extract::Path(name): extract::Path<String>,
) -> impl IntoResponse {
    let mut overview = states.by_name.get(&name).cloned().ok_or(StatusCode::NOT_FOUND)?;
    overview.at_ms += (states.started.elapsed().as_millis() % LOOP_MS) as u64;
    let data = Response::data(&overview.judge());
    Ok::<_, StatusCode>((data.headers, data.body))
}
