// SPDX-License-Identifier: Apache-2.0
#include "plain_names.hpp"

#include <fmt/format.h>

#include <set>

#include "collections.hpp"

namespace sluice::mongodb_sink {
namespace {

std::string collection_type(Client& client, const std::string& name) {
  return client.command(list_request(name, /*with_options=*/false)).text("cursor.firstBatch.0.type");
}

Document list_views_on(Client& client, const std::string& collection) {
  Document request(BCON_NEW("listCollections", BCON_INT32(1)));
  request.add("filter", single("options.viewOn", collection));
  return client.try_command(std::move(request));
}

// The owner's views have a pipeline or another name.
std::set<std::string> own_views(Client& client, const std::string& collection) {
  Document reply = list_views_on(client, collection);
  // Without the privilege listCollections, only the name can tell.
  if (reply.integer("code") == kUnauthorized) {
    reply = client.command(Document(BCON_NEW("listCollections", BCON_INT32(1), "nameOnly", BCON_BOOL(true), "authorizedCollections",
                                             BCON_BOOL(true), "filter", "{", "type", "view", "}")));
  }
  std::set<std::string> names;
  for (const Document& view : reply.children("cursor.firstBatch")) {
    const std::string name = view.text("name");
    if (!view.child("options.pipeline.0") && name != collection && plain_name("", name) == collection) names.insert(name);
  }
  return names;
}

void add_view(Client& client, const std::string& view, const std::string& collection) {
  Document request = single("create", view);
  request.add("viewOn", collection);
  const Document reply = client.try_command(std::move(request));
  if (reply.integer("code").value_or(kNamespaceExists) != kNamespaceExists) {
    throw TransientError("mongodb.server", "cannot create the view " + view + ": " + reply.text("errmsg"),
                         {.hint = "Grant the role readWrite, or set `collection`."});
  }
}

// False if the user may not read the collection.
bool is_unclaimed(Client& client, const std::string& collection) {
  return own_views(client, collection).empty() &&
         (collection_type(client, collection).empty() || client.try_command(single("count", collection)).integer("n") == 0);
}

}  // namespace

TransientError shared_collection(std::string_view other, std::string_view topic, std::string_view collection) {
  return TransientError("mongodb.server", fmt::format("{} and {} would share the collection {}", other, topic, collection),
                        {.hint = fmt::format("Give {} another collection in `topic_collections`.", topic)});
}

const std::string& PlainNames::choose(Client& client, const std::string& plain, const std::string& default_name) {
  if (const auto found = chosen_.find(default_name); found != chosen_.end()) return found->second;
  const std::string type = collection_type(client, default_name);
  return chosen_[default_name] = type.empty() || type == "view" ? plain : default_name;
}

const std::string& PlainNames::claim(Client& client, const std::string& plain, const std::string& topic,
                                     const documents::AssignedTopics& topics) {
  if (const auto found = chosen_.find(topic); found != chosen_.end()) return found->second;
  if (plain != topic) {
    const auto is_plain = [&](std::string_view /*stream*/, std::string_view other) { return other == plain; };
    if (settings_.is_target_name(plain) && !topics.find(is_plain) && collection_type(client, topic).empty() &&
        is_unclaimed(client, plain)) {
      add_view(client, topic, plain);
      // Another worker has claimed the collection at the same time.
      if (own_views(client, plain).size() > 1) client.command(single("drop", topic));
    }
    if (collection_type(client, topic) != "view") return chosen_[topic] = topic;
  }
  std::set<std::string> others = own_views(client, plain);
  others.erase(topic);
  if (others.empty()) return chosen_[topic] = plain;
  throw shared_collection(*others.begin(), topic, plain);
}

void PlainNames::create_view(Client& client, const std::string& collection) const {
  for (const auto& [view, chosen] : chosen_) {
    if (chosen == collection && view != collection) add_view(client, view, collection);
  }
}

void PlainNames::drop_view(Client& client, const std::string& collection) const {
  if (settings_.collection != "{plain_name}") return;
  for (const std::string& view : own_views(client, collection)) client.command(single("drop", view));
}

std::string find_foreign_view(Client& client, const std::string& collection) {
  const std::set<std::string> own = own_views(client, collection);
  const Document reply = list_views_on(client, collection);
  for (const Document& view : reply.children("cursor.firstBatch")) {
    if (!own.contains(view.text("name"))) return view.text("name");
  }
  return "";
}

}  // namespace sluice::mongodb_sink
