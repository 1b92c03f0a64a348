// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

#include "back_end.hpp"
#include "settings.hpp"

namespace source_template_connector {

// Joins the settings and the back end to sluice::PagedSource, which stores the cursor, follows page tokens and paces the requests.
class SourceTemplate : public sluice::PagedSource {
 public:
  using Config = Settings;
  static constexpr sluice::Descriptor kDescriptor{.id = "source_template", .summary = "Describe this source here"};

  SourceTemplate(Config config, sluice::Context& context);

 protected:
  void connect() override;
  sluice::Page fetch(const sluice::PageRequest& request) override;

  // Lets a test replace the real back end.
  void use(std::unique_ptr<BackEnd> back_end) { back_end_ = std::move(back_end); }

 private:
  Settings settings_;
  std::unique_ptr<BackEnd> back_end_;
};

}  // namespace source_template_connector
