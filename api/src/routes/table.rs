//! Collects routes, and gives each the middleware that its method and path call for.

use actix_web::body::BoxBody;
use actix_web::dev::ServiceRequest;
use actix_web::http::Method;
use actix_web::middleware::{Next, from_fn};
use actix_web::{FromRequest, Handler, Responder, Route, web};
use gavel_service::requests::Resource;

use crate::middleware::{entity_tags, writes};

/// Routes grouped by path, in matching order. Each has its line: the method and the path.
#[derive(Default)]
pub(crate) struct Routes(Vec<(&'static str, Vec<(&'static str, Route)>)>);

impl Routes {
    /// Registers the routes. GET routes also handle `HEAD`.
    pub(crate) fn mount(self, app: &mut web::ServiceConfig) {
        for (path, routes) in self.0 {
            // A contest's tag is the hash of the view that its handler builds.
            let needs_tag = routes.iter().any(|it| it.0.starts_with("PATCH "))
                && !matches!(
                    entity_tags::resource_at(path.split('/')),
                    Resource::Contest(_) | Resource::Other
                );
            let mut resource = web::resource(path);
            for (line, mut route) in routes {
                if writes::applies_to(line) {
                    route = route.wrap(from_fn(
                        move |request: ServiceRequest, next: Next<BoxBody>| {
                            writes::write(line, request, next)
                        },
                    ));
                } else if needs_tag && line.starts_with("GET ") {
                    route = route.wrap(from_fn(
                        move |request: ServiceRequest, next: Next<BoxBody>| {
                            entity_tags::tag_read(path, request, next)
                        },
                    ));
                }
                resource = resource.route(route);
            }
            app.service(resource);
        }
    }

    pub(crate) fn add<F, Args>(&mut self, line: &'static str, handler: F)
    where
        F: Handler<Args>,
        Args: FromRequest + 'static,
        F::Output: Responder + 'static,
    {
        let (method, path) = line.split_once(' ').expect("each line has both");
        let method: Method = method.parse().expect("each line names a method");
        let head = (method == Method::GET && path != "/ws").then_some(Method::HEAD);
        let routes = [method].into_iter().chain(head);
        let routes = routes.map(|method| (line, web::method(method).to(handler.clone())));
        match self.0.iter_mut().find(|(known, _)| *known == path) {
            Some((_, known)) => known.extend(routes),
            None => self.0.push((path, routes.collect())),
        }
    }
}
