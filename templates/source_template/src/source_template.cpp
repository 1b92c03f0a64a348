// SPDX-License-Identifier: Apache-2.0
#include <chrono>
#include <cstdint>
#include <string>

#include <sluice/http/api.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

namespace source_template_connector {

struct Settings : sluice::HttpApiSettings {
  std::uint32_t page_size = 0;
  sluice::Duration poll_interval{};

  static void bind(sluice::Binding<Settings>& b) {
    using namespace std::chrono_literals;
    bind_api(b);  // url, logins, TLS, timeouts and the retry policy `connect`
    b.optional("page_size", &Settings::page_size, 500, {2, 10'000}, "Maximum items per request.");
    b.optional("poll_interval", &Settings::poll_interval, 5s, {10ms, 24h}, "Wait after a request that found nothing new.");
  }
};

// Each call makes one attempt. The daemon retries, stores the cursor, and makes a new object to reconnect.
class SourceTemplate final : public sluice::PagedSource {
 public:
  using Config = Settings;
  static constexpr sluice::Descriptor kDescriptor{.id = "source_template", .summary = "Reads the items of a paged JSON API"};

  SourceTemplate(const Settings& settings, sluice::Context& context)
      : PagedSource(context, {.page_size = settings.page_size, .poll_interval = settings.poll_interval}), api_(settings, context) {}

  void connect() override {
    const sluice::RetryPolicy policy = api_.settings().connect.policy();
    sluice::check_connectivity(context(), policy, [this] { fetch({.limit = 1}); });
  }

  // TODO(connector-author): ask your API for the items after request.after, oldest first.
  sluice::Page fetch(const sluice::PageRequest& request) override {
    sluice::HttpQuery query{{"limit", std::to_string(request.limit)}};
    if (request.after) query.emplace_back("after", std::to_string(request.after->value()));
    const sluice::JsonResponse response = api_.get_json("/items", query);
    sluice::Page page;
    for (const sluice::JsonValue row : sluice::require_array(response.json(), "items")) page.items.push_back(item_of(row));
    return page;
  }

 private:
  // TODO(connector-author): say which rows are unwanted or bad. They stay in the page, so that the cursor passes them.
  static sluice::Item item_of(sluice::JsonValue row) {
    const std::int64_t id = sluice::require_int64(row, "id");
    sluice::Item item{.cursor = sluice::Cursor::number(id), .key = std::to_string(id), .format = sluice::Format::kJson};
    row.append_json(item.payload);
    item.skip = row["draft"].as_bool().value_or(false);
    if (row["invalid"].as_bool().value_or(false)) item.problem = "it is marked as invalid";
    return item;
  }

  sluice::HttpApi api_;
};

}  // namespace source_template_connector

SLUICE_PLUGIN("source_template", SLUICE_PROJECT_VERSION, source_template_connector::SourceTemplate);
