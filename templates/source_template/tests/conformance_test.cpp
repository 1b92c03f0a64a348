// SPDX-License-Identifier: Apache-2.0
// What every source must do on a bad day, judged by what comes out of it in the end. Here its back end is a list, which fails and hangs
// when it is told to. The same suite in front of your real back end, or of a server that speaks its protocol, knows more than this one.
// The suite also breaks the connection. For a real server, use WithProxy of sluice/testing/fault_proxy.hpp in place of the two fakes.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <sluice/testing/conformance.hpp>
#include <sluice/testing/faults.hpp>

#include "source_template.hpp"
#include "valid_config.hpp"

namespace source_template_connector {
namespace {

struct ItemList {
  sluice::testing::Faults* faults = nullptr;
  sluice::testing::FakeConnection* connection = nullptr;
  std::vector<sluice::Item> items;
};

// Of the subject that is judged.
ItemList* listed = nullptr;

class ListBackEnd final : public BackEnd {
 public:
  explicit ListBackEnd(const sluice::Context& context) : context_(context) {}

  void connect() override { listed->connection->connect(); }

  sluice::Page fetch(const sluice::PageRequest& request) override {
    listed->connection->send();
    listed->faults->pass(context_);
    sluice::Page page;
    for (const sluice::Item& item : listed->items) {
      const bool is_wanted = !request.after || item.cursor->value() >= request.after->value();
      if (is_wanted && page.items.size() < request.limit) page.items.push_back(item);
    }
    listed->connection->receive();
    return page;
  }

 private:
  const sluice::Context& context_;
};

struct SourceOnList final : SourceTemplate {
  SourceOnList(Settings settings, sluice::Context& context) : SourceTemplate(std::move(settings), context) {
    use(std::make_unique<ListBackEnd>(context));
  }
};

class SourceTemplateSubject final
    : public sluice::testing::WithFakeConnection<sluice::testing::WithFaults<sluice::testing::SourceSubjectOf<SourceOnList>>> {
 public:
  SourceTemplateSubject() {
    // Three items share each timestamp, so that pages end between equal ones.
    for (int i = 0; i < 23; ++i) {
      list_.items.push_back({.cursor = sluice::Cursor::timestamp(i / 3, i), .payload = "item " + std::to_string(i)});
    }
    list_.faults = &faults_;
    list_.connection = &connection_;
    listed = &list_;
  }
  [[nodiscard]] std::string config() const override { return valid_config({{"page_size", "4"}}); }
  std::vector<std::string> rows() override {
    std::vector<std::string> payloads;
    for (const sluice::Item& item : list_.items) payloads.push_back(item.payload);
    return payloads;
  }
  void fail_request(std::size_t n) override { faults_.fail(n); }
  void spoil(std::size_t row) override { list_.items[row].problem = "it cannot be read"; }

 private:
  ItemList list_;
};

SLUICE_SOURCE_CONFORMANCE(SourceTemplateConformance, SourceTemplateSubject);

}  // namespace
}  // namespace source_template_connector
