// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/openapi/openapi.hpp"

#include <array>
#include <cctype>
#include <future>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json.hpp>

namespace sluice::http {
namespace json = boost::json;
namespace {

constexpr auto kOpenApiParts = std::to_array<std::string_view>({
#include "openapi_parts.inc"
});

struct OperationName {
  std::string method{};
  std::string pattern{};
  std::uint64_t body_bytes_max = 0;
};

json::object& object_member(json::object& parent, std::string_view name) {
  return parent.emplace(name, json::object()).first->value().as_object();
}

void merge_part(json::object& into, const json::object& part) {
  for (const auto& member : part) {
    if (member.value().is_object()) {
      merge_part(object_member(into, member.key()), member.value().get_object());
    } else {
      into[member.key()] = member.value();
    }
  }
}

json::object component_reference(const std::string& name) {
  json::object reference;
  reference["$ref"] = "#/components/" + name;
  return reference;
}

void add_shared_rules(json::object& operation, const OperationName& name) {
  const Role role = required_role(name.method, name.pattern);
  operation["x-required-role"] = to_string(role);
  operation["x-accepts-limited-keys"] = accepts_limited_keys(name.method, name.pattern);
  json::object& responses = object_member(operation, "responses");
  if (role == Role::kAnonymous) {
    operation["security"] = json::array();
  } else {
    responses["401"] = component_reference("responses/Unauthorized");
  }
  if (role != Role::kAnonymous) responses["403"] = component_reference("responses/Forbidden");
  responses["4XX"] = component_reference("responses/ClientError");
  responses["5XX"] = component_reference("responses/ServerError");
  if (name.method == "GET") return;
  operation["x-body-bytes-max"] = name.body_bytes_max;
  operation.emplace("parameters", json::array()).first->value().as_array().push_back(component_reference("parameters/RequestHeader"));
}

std::string openapi_document(const std::vector<OperationName>& operations, const std::string& version) {
  json::object document;
  for (const std::string_view part : kOpenApiParts) merge_part(document, json::parse(part).as_object());
  object_member(document, "info")["version"] = version;
  json::object paths;
  for (const OperationName& name : operations) {
    std::string method = name.method;
    for (char& c : method) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    json::object operation = object_member(object_member(object_member(document, "paths"), name.pattern), method);
    add_shared_rules(operation, name);
    object_member(paths, name.pattern)[method] = std::move(operation);
  }
  document["paths"] = std::move(paths);
  return json::serialize(document) + "\n";
}

}  // namespace

void add_openapi_route(Router& router, std::string version) {
  const OperationName self{"GET", "/api/v1/openapi.json"};
  std::vector<OperationName> operations;
  router.for_each_route([&](const Route& route) { operations.push_back({route.method, route.pattern, route.body_bytes_max}); });
  operations.push_back(self);
  // The first request builds the document.
  const auto document = std::async(std::launch::deferred, openapi_document, std::move(operations), std::move(version)).share();
  router.add(
      {.method = self.method, .pattern = self.pattern, .handler = [document](const Request&) { return Response{.body = document.get()}; }});
}

}  // namespace sluice::http
