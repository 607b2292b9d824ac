//! Collects routes, and gives each the middleware that its method and path call for.

use std::rc::Rc;

use actix_web::body::BoxBody;
use actix_web::dev::{Payload, ServiceRequest, ServiceResponse, fn_service};
use actix_web::http::Method;
use actix_web::middleware::{Next, from_fn};
use actix_web::{FromRequest, Handler, HttpRequest, HttpResponse, Responder, Route, web};
use futures_util::future::LocalBoxFuture;
use gavel_service::requests::Resource;

use crate::middleware::{entity_tags, writes};

/// A handler with its extractors. actix would compile its layers of services again for each one.
type BoxedHandler = Rc<dyn Fn(HttpRequest, Payload) -> LocalBoxFuture<'static, HttpResponse>>;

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
        let boxed: BoxedHandler = Rc::new(move |request, mut payload| {
            let handler = handler.clone();
            Box::pin(async move {
                let arguments = match Args::from_request(&request, &mut payload).await {
                    Ok(arguments) => arguments,
                    Err(error) => return HttpResponse::from_error(error),
                };
                let output = handler.call(arguments).await;
                output.respond_to(&request).map_into_boxed_body()
            })
        });
        self.add_boxed(line, &boxed);
    }

    fn add_boxed(&mut self, line: &'static str, handler: &BoxedHandler) {
        let (method, path) = line.split_once(' ').expect("each line has both");
        let method: Method = method.parse().expect("each line names a method");
        let head = (method == Method::GET && path != "/ws").then_some(Method::HEAD);
        let routes = [method].into_iter().chain(head);
        let routes = routes.map(|method| (line, route(method, Rc::clone(handler))));
        match self.0.iter_mut().find(|(known, _)| *known == path) {
            Some((_, known)) => known.extend(routes),
            None => self.0.push((path, routes.collect())),
        }
    }
}

fn route(method: Method, handler: BoxedHandler) -> Route {
    web::method(method).service(fn_service(move |request: ServiceRequest| {
        let (request, payload) = request.into_parts();
        let response = handler(request.clone(), payload);
        async move { Ok::<_, actix_web::Error>(ServiceResponse::new(request, response.await)) }
    }))
}
