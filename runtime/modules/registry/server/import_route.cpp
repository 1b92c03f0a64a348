// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/modules/registry/server/routes.hpp"
#include "runtime/modules/registry/server/rules.hpp"

namespace sluice::registry {
namespace {

void import_settings(const State& state, Change& change, const boost::json::object& item) {
  const auto name = text_field(item, "subject");
  const std::string subject = name ? checked_subject(*name) : "";
  const auto set = [&](std::string_view setting, const std::string& value) {
    const std::string own = state.own_setting(subject, setting);
    if (own.empty()) return change.set(subject, setting, value);
    if (own != value) throw Refusal(Code::kNotPermitted, fmt::format("'{}' is {} here, not {}", setting, own, value));
  };
  if (const auto level = text_field(item, "compatibility")) set("compatibility", checked_level(*level));
  if (const auto normalize = flag_field(item, "normalize")) set("normalize", *normalize ? "true" : "false");
}

void import_item(const State& state, Change& change, const boost::json::object& item) {
  if (!item.contains("schema")) return import_settings(state, change, item);
  Registration wanted = read_registration(item);
  wanted.subject = checked_subject(text_field(item, "subject").value_or(""));
  import_version(state, change, wanted, flag_field(item, "deleted").value_or(false));
}

std::optional<std::string> imported_parse_error(const State& state, const boost::json::object& item) try {
  if (item.contains("schema")) std::ignore = state.parse(read_content(item), false);
  return std::nullopt;
} catch (const Refusal& refusal) {
  return refusal.what();
}

Result<http::Response> import_schema(Store* store, const http::Request& request) try {
  SLUICE_TRY(const boost::json::object item, http::body_object(request, {"subject", "version", "id", "schema", "schemaType", "references",
                                                                         "deleted", "compatibility", "normalize", "dry_run"}));
  if (store == nullptr) return fail(Errc::kDisabled, "this node has no schema registry");
  boost::json::object response;
  store->write([&](const State& state, Change& change) {
    import_item(state, change, item);
    response = {{"changed", !change.empty()}};
    if (const auto error = imported_parse_error(state, item)) response["parse_error"] = *error;
    if (flag_field(item, "dry_run").value_or(false)) change = {};
  });
  return http::json_response(response);
} catch (const Refusal& refusal) {
  if (refusal.code == Code::kStore) return fail(Errc::kUnavailable, refusal.what());
  if (refusal.code == Code::kNotPermitted) return fail(Errc::kConflict, refusal.what());
  return fail(http::Errc::kBadRequest, refusal.what());
}

}  // namespace

void add_import_route(http::Router& router, Store* store) {
  router.add({.method = "POST",
              .pattern = "/api/v1/import/schemas",
              .handler = http::answer_with([store](const http::Request& request) { return import_schema(store, request); }),
              .body_bytes_max = 3U << 20});
}

}  // namespace sluice::registry
