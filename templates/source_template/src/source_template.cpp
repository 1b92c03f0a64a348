// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/api.hpp>
#include <sluice/plugin.hpp>

namespace source_template_connector {

// Each call makes one attempt. The daemon retries, stores the cursor, and makes a new object to reconnect.
class SourceTemplate final : public sluice::PagedSource {
 public:
  using Config = sluice::PagedApiSettings;  // url, logins, TLS, timeouts, page_size, poll_interval and connect; derive from it to add more

  // TODO(connector-author): name the key and the time. A row replaces the earlier one with its key; events that only add up are kObjects.
  static constexpr sluice::Descriptor kDescriptor{.id = "source_template",
                                                  .summary = "Reads the items of a paged JSON API",
                                                  .records = {.kind = sluice::RecordKind::kRows, .key = "id", .time = "updated"}};

  SourceTemplate(const Config& config, sluice::Context& context)  // the look-back finds items that appear late, behind the cursor
      : PagedSource(context, config.paging({.cursor_lookback = std::chrono::minutes(1)})), api_(config, context) {}

  // The connectivity check is a first `fetch`, which the SDK retries with this policy.
  static sluice::RetryPolicy connect_policy(const Config& config) { return config.connect.policy(); }

  // TODO(connector-author): ask your API for the items that changed at or after request.after, oldest first.
  sluice::Page fetch(const sluice::PageRequest& request) override {
    sluice::HttpQuery query{{"limit", std::to_string(request.limit)}};
    if (request.after) query.emplace_back("since", std::to_string(request.after->value()));
    const sluice::JsonResponse response = api_.get_json("/items", query);
    sluice::Page page;
    for (const sluice::JsonValue row : sluice::require_array(response.json(), "items")) {
      const auto cursor = sluice::Cursor::timestamp(sluice::require_int64(row, "updated"), std::string(row["id"].text()));
      sluice::Item& item = page.items.emplace_back(sluice::json_item(row, cursor));
      // TODO(connector-author): say which items are unwanted or bad. They stay in the page, so that the cursor passes them.
      item.skip = row["draft"].as_bool().value_or(false);
      if (row["invalid"].as_bool().value_or(false)) item.problem = "it is marked as invalid";
    }
    return page;
  }

 private:
  sluice::HttpApi api_;
};

}  // namespace source_template_connector

SLUICE_PLUGIN("source_template", SLUICE_PROJECT_VERSION, source_template_connector::SourceTemplate);
