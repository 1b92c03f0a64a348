// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/api.hpp>
#include <sluice/plugin.hpp>

namespace {

class OrdersSource final : public sluice::PagedSource {
 public:
  using Config = sluice::PagedApiSettings;
  static constexpr sluice::Descriptor kDescriptor{
      .id = "orders_source", .summary = "Reads orders from a JSON API", .records = {.kind = sluice::RecordKind::kObjects, .key = "id"}};

  OrdersSource(const Config& config, sluice::Context& context) : PagedSource(context, config.paging()), api_(config, context) {}

  sluice::Page fetch(const sluice::PageRequest& request) override {
    sluice::HttpQuery query{{"limit", std::to_string(request.limit)}};
    if (request.after) query.emplace_back("after", std::to_string(request.after->value()));
    const sluice::JsonResponse response = api_.get_json("/orders", query);

    sluice::Page page;
    for (const sluice::JsonValue order : sluice::require_array(response.json(), "orders")) {
      page.items.push_back(sluice::json_item(order, sluice::Cursor::number(sluice::require_int64(order, "id"))));
    }
    return page;
  }

 private:
  sluice::HttpApi api_;
};

}  // namespace

SLUICE_PLUGIN("orders_source", "0.1.0", OrdersSource);
