// SPDX-License-Identifier: Apache-2.0
#include <chrono>
#include <string>
#include <utility>

#include <sluice/http/service.hpp>
#include <sluice/http/url.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

namespace {

struct Settings : sluice::HttpServiceSettings {
  sluice::Secret token{};
  sluice::Duration poll_interval{};

  static void bind(sluice::Binding<Settings>& b) {
    using namespace std::chrono_literals;
    b.required<std::string>("url", &Settings::url, {.min = 1, .max = 2048}, "URL of the list of orders.");
    b.optional("token", &Settings::token, sluice::Secret(), "Bearer token.");
    b.optional("poll_interval", &Settings::poll_interval, 5s, {10ms, 24h}, "Wait after a request that found nothing new.");
    bind_service(b);
  }
  void validate() const { validate_service("token", token); }
};

class OrdersSource final : public sluice::PagedSource {
 public:
  using Config = Settings;
  static constexpr sluice::Descriptor kDescriptor{.id = "orders_source", .summary = "Reads orders from a JSON API"};

  OrdersSource(Config config, sluice::Context& context)
      : PagedSource(context, {.page_size = 100, .poll_interval = config.poll_interval}),
        settings_(std::move(config)),
        api_(settings_, context.stop()) {
    api_.authorize("Bearer", settings_.token);
  }

 protected:
  void connect() override {
    sluice::check_connectivity(context(), settings_.connect.policy(), [this] { (void)fetch({.limit = 1}); });
  }

  sluice::Page fetch(const sluice::PageRequest& request) override {
    std::string url = settings_.url;
    sluice::append_query_parameter(url, "limit", std::to_string(request.limit));
    if (request.after) sluice::append_query_parameter(url, "after", std::to_string(request.after->value()));
    const sluice::JsonValue body = sluice::parse_json_response(api_.send({.url = url}), document_);

    sluice::Page page;
    for (const sluice::JsonValue order : sluice::require_array(body, "orders")) {
      const auto id = sluice::require_int64(order, "id");
      sluice::Item item{.cursor = sluice::Cursor::number(id), .key = std::to_string(id), .format = sluice::Format::kJson};
      order.append_json(item.payload);
      page.items.push_back(std::move(item));
    }
    return page;
  }

 private:
  Settings settings_;
  sluice::HttpService api_;
  sluice::JsonDocument document_;
};

}  // namespace

SLUICE_PLUGIN("orders_source", "0.1.0", OrdersSource);
