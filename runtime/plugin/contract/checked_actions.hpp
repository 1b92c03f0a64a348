// SPDX-License-Identifier: Apache-2.0
// The actions extension of checked sinks and sources. Internal to runtime/plugin/contract.
#pragma once

#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/contract/checked_instance.hpp"

namespace sluice::contract {

// `Checked` has `instance` and the plugin's table `real`.
template <typename Checked>
class CheckedActions {
 public:
  // Returns null if the plugin has no usable table.
  [[nodiscard]] static const sluice_instance_actions* table(void* self) {
    static constexpr sluice_instance_actions kTable{
        .struct_size = sizeof(sluice_instance_actions), .reserved = 0, .run = &run, .run_detached = &run_detached};
    const sluice_instance_actions* const actions = real_table(self);
    return actions != nullptr && plugin::is_complete(*actions) ? &kTable : nullptr;
  }

 private:
  static const sluice_instance_actions* real_table(void* self) {
    Checked& checked = Checked::of(self);
    return static_cast<const sluice_instance_actions*>(
        checked.instance.aside([&] { return checked.real.get_extension(checked.real.self, SLUICE_EXTENSION_ACTIONS); }));
  }
  static const sluice_action_request* copy_request(Loan& loan, const sluice_action_request& from) {
    sluice_action_request* const out = loan.copy(from);
    out->name = loan.view(from.name);
    out->arguments = loan.view(from.arguments);
    return out;
  }
  static sluice_status run(void* self, const sluice_call* call, const sluice_action_request* request, const sluice_bytes_writer* result,
                           const sluice_outcome_writer* failure) {
    const sluice_instance_actions& actions = *real_table(self);
    return Checked::of(self).instance.call("act", failure, [&](Loan& loan) {
      return actions.run(Checked::of(self).real.self, loan.copy(*call), copy_request(loan, *request),
                         lend<&sluice_bytes_writer::write>(loan, *result), lend(loan, failure));
    });
  }
  static sluice_status run_detached(void* self, const sluice_call* call, sluice_text config, const sluice_action_request* request,
                                    const sluice_bytes_writer* result, const sluice_outcome_writer* failure) {
    const sluice_instance_actions& actions = *real_table(self);
    return Checked::of(self).instance.call("act_detached", failure, [&](Loan& loan) {
      return actions.run_detached(Checked::of(self).real.self, loan.copy(*call), loan.view(config), copy_request(loan, *request),
                                  lend<&sluice_bytes_writer::write>(loan, *result), lend(loan, failure));
    });
  }
};

}  // namespace sluice::contract
