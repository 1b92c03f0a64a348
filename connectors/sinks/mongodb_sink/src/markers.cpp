// SPDX-License-Identifier: Apache-2.0
#include "markers.hpp"

#include <fmt/format.h>

namespace sluice::mongodb_sink {
namespace {

std::optional<Rejection> try_write_marker(Client& client, const Settings& settings, Action action, const Document& marker) {
  const BulkHandle bulk = client.new_bulk(settings.checkpoint_collection);
  append_operation(bulk, action, marker);
  return client.execute(bulk);
}

}  // namespace

std::optional<Document> find_optional_marker(Client& client, const Settings& settings, const std::string& id) {
  Document request = single("find", settings.checkpoint_collection);
  request.add("filter", single("_id", id));
  const Document reply = client.try_command(std::move(request));
  if (const std::int64_t code = reply.integer("code").value_or(kUnauthorized); code != kUnauthorized) {
    throw ConnectorError("mongodb.server",
                         fmt::format("cannot read {}: {} (error {})", settings.checkpoint_collection, reply.text("errmsg"), code));
  }
  return reply.child("cursor.firstBatch.0");
}

void write_marker(Client& client, const Settings& settings, Action action, const Document& marker, std::string_view setting) {
  if (const auto rejection = try_write_marker(client, settings, action, marker)) {
    throw ConnectorError("mongodb.server", fmt::format("cannot write to {}: {}", settings.checkpoint_collection, rejection->text),
                         {.hint = fmt::format("Grant the role readWrite, or set `{} = false`.", setting)});
  }
}

documents::RetryOrder::Store retry_store(std::optional<Client>& client, const Settings& settings) {
  const auto read = [&](const std::string& key) {
    const auto marker = find_optional_marker(client.value(), settings, key);
    return marker ? marker->text("value") : "";
  };
  const auto write = [&](const std::string& key, const std::string& text) {
    Document marker = single("_id", key);
    marker.add("value", text);
    return !try_write_marker(client.value(), settings, Action::kReplace, marker);
  };
  return {.read = read, .write = write};
}

}  // namespace sluice::mongodb_sink
