// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/posted_hints.hpp"

#include <boost/json.hpp>

#include "runtime/modules/connect/rest/control.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"
#include "runtime/modules/connect/translation/hints.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

void translate_status_messages(json::value& status, const Properties& config) {
  if (json::array* const items = status.if_array()) {
    for (json::value& item : *items) translate_status_messages(item, config);
  }
  if (!status.is_object()) return;
  for (json::key_value_pair& member : status.get_object()) {
    json::value& value = member.value();
    if (value.is_string() && (member.key() == "hint" || member.key() == "text"))
      value = in_connect_terms(std::string(value.get_string()), config);
    translate_status_messages(value, config);
  }
}

// `key` is empty for the list of connectors.
void translate_status_body(std::string& body, const std::string& key, const definitions::Service& definitions) {
  const auto loaded = definitions.loaded();
  if (loaded->entries.empty() || !body.contains(R"("hint")")) return;
  boost::system::error_code error;
  json::value root = json::parse(body, error);
  if (error) return;
  const json::value before = root;
  const auto translate_one = [&](json::value& status, const std::string& its_key) {
    const auto entry = loaded->entries.find(its_key);
    if (entry == loaded->entries.end()) return;
    if (const auto submitted = decode_submitted(entry->second.note)) translate_status_messages(status, submitted->config);
  };
  if (!key.empty()) {
    translate_one(root, key);
  } else {
    for (json::value& row : root.at("connectors").as_array()) translate_one(row, text_at(row, "/key"));
  }
  if (root != before) body = json::serialize(root) + '\n';
}

}  // namespace

void translate_hints(http::Router& router, const definitions::Service& definitions) {
  router.for_each_route([&](http::Route& route) {
    const bool is_list = route.pattern == "/api/v1/connectors";
    const bool is_status = route.pattern == "/api/v1/connectors/{key}" || route.pattern == "/api/v1/connectors/{key}/why";
    if (route.method != "GET" || !(is_list || is_status)) return;
    route.handler = [inner = std::move(route.handler), is_list, &definitions](const http::Request& request) {
      http::Response response = inner(request);
      if (response.status == 200) translate_status_body(response.body, is_list ? "" : request.parameters.at("key"), definitions);
      return response;
    };
  });
}

}  // namespace sluice::connect
