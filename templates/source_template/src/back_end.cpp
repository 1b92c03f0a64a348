// SPDX-License-Identifier: Apache-2.0
#include "back_end.hpp"

namespace source_template_connector {
namespace {

class RealBackEnd final : public BackEnd {
 public:
  RealBackEnd(const Settings& settings, sluice::Context& context) : settings_(settings), context_(context) {}

  // TODO(connector-author): make one cheap, authenticated request; throw sluice::ConnectorError if it fails.
  void connect() override { context_.throw_if_cancelled(); }

  // TODO(connector-author): request one page; back_end.hpp describes the cursors, and README.md has an example for a JSON API.
  sluice::Page fetch(const sluice::PageRequest& request) override {
    context_.throw_if_cancelled();
    throw sluice::FatalError("source_template.todo",
                             "TODO(connector-author): BackEnd::fetch is not written yet; " + std::to_string(request.limit) +
                                 " items within " + sluice::format_duration(settings_.timeout),
                             {.hint = "write it in src/back_end.cpp"});
  }

 private:
  const Settings& settings_;
  sluice::Context& context_;
};

}  // namespace

std::unique_ptr<BackEnd> make_back_end(const Settings& settings, sluice::Context& context) {
  return std::make_unique<RealBackEnd>(settings, context);
}

}  // namespace source_template_connector
