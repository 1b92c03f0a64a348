// SPDX-License-Identifier: Apache-2.0
// Reads a newest-first feed and the comments of its items. The settings choose the login and the request limit.
#include <sluice/paging/api.hpp>
#include <sluice/plugin.hpp>

namespace {

class FeedSource final : public sluice::PagedSource {
 public:
  using Config = sluice::PagedApiSettings;
  static constexpr sluice::Descriptor kDescriptor{.id = "feed_source",
                                                  .summary = "Reads items and their comments",
                                                  .records = {.kind = sluice::RecordKind::kObjects, .time = "updated"}};

  FeedSource(const Config& config, sluice::Context& context)
      : PagedSource(context, config.paging({.newest_first = true, .cursor_lookback = std::chrono::minutes(5)})), api_(config, context) {}

 protected:
  sluice::Page fetch(const sluice::PageRequest& request) override {
    return get_page("items", request, [](sluice::JsonValue row, sluice::Item& item) {
      item.cursor = sluice::Cursor::timestamp(sluice::require_int64(row, "updated"), *item.key);
      item.children = {{"comments", *item.key}};
    });
  }

  sluice::Page fetch_children(const sluice::ChildRequest& request) override {
    return get_page("items/" + sluice::url_encode(request.parent) + "/comments", request,
                    [](sluice::JsonValue /*row*/, sluice::Item& item) { item.topic = "comments"; });
  }

 private:
  sluice::Page get_page(const std::string& path, const auto& request, void (*complete)(sluice::JsonValue, sluice::Item&)) {
    sluice::HttpQuery query{{"limit", std::to_string(request.limit)}};
    if (!request.page_token.empty()) query.emplace_back("page_token", request.page_token);
    const sluice::JsonResponse response = api_.get_json(path, query);
    sluice::Page page{.next_token = std::string(response.json()["next"].text())};
    for (const sluice::JsonValue row : sluice::require_array(response.json(), "items")) {
      sluice::Item& item = page.items.emplace_back(sluice::json_item(row));
      item.key = sluice::require_text(row, "id");
      complete(row, item);
    }
    return page;
  }

  sluice::HttpApi api_;
};

}  // namespace

SLUICE_PLUGIN("feed_source", "0.1.0", FeedSource);
