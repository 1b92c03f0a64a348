// SPDX-License-Identifier: Apache-2.0
#include "plain_names.hpp"

#include "collections.hpp"

namespace sluice::mongodb_sink {

const std::string& PlainNames::choose(Client& client, const std::string& plain, const std::string& default_name) {
  if (const auto found = chosen_.find(default_name); found != chosen_.end()) return found->second;
  const std::string type = client.command(list_request(default_name, /*with_options=*/false)).text("cursor.firstBatch.0.type");
  return chosen_[default_name] = type.empty() || type == "view" ? plain : default_name;
}

void PlainNames::create_view(Client& client, const std::string& collection) const {
  for (const auto& [view, chosen] : chosen_) {
    if (chosen != collection || view == collection) continue;
    Document request = single("create", view);
    request.add("viewOn", collection);
    const Document reply = client.try_command(std::move(request));
    if (reply.integer("code").value_or(kNamespaceExists) != kNamespaceExists) {
      throw TransientError("mongodb.server", "cannot create the view " + view + ": " + reply.text("errmsg"),
                           {.hint = "Grant the role readWrite, or set `collection`."});
    }
  }
}

// The owner's views have a pipeline or another name.
void PlainNames::drop_view(Client& client, const std::string& collection) const {
  if (settings_.collection != "{plain_name}") return;
  Document request(BCON_NEW("listCollections", BCON_INT32(1)));
  request.add("filter", single("options.viewOn", collection));
  for (const Document& view : client.try_command(std::move(request)).children("cursor.firstBatch")) {
    const std::string name = view.text("name");
    if (!view.child("options.pipeline.0") && plain_name("", name) == collection) client.command(single("drop", name));
  }
}

}  // namespace sluice::mongodb_sink
