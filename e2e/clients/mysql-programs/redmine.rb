# Requests to Redmine's own controllers, from `rails runner`.
ActionController::Base.allow_forgery_protection = false
ActionMailer::Base.perform_deliveries = false
User.find_by_login('admin').update_columns(must_change_passwd: false)
browser = ActionDispatch::Integration::Session.new(Rails.application)
visit = lambda do |method, path, wanted, params = {}|
  browser.public_send(method, path, params: params)
  browser.follow_redirect! while browser.redirect?
  body = browser.response.body.dup.force_encoding('UTF-8')
  abort "#{path}: status #{browser.response.status}, wanted #{wanted}" unless browser.response.ok? && body.include?(wanted)
end

visit.call(:post, '/login', 'Sign out', username: 'admin', password: 'admin')
visit.call(:post, '/projects', 'Successful creation', project: { name: 'Häfen', identifier: 'ports' })
['Dredge the harbour 🌊', 'Paint'].each_with_index do |subject, parent|
  visit.call(:post, '/projects/ports/issues', subject, issue: { subject: subject, tracker_id: 1, parent_issue_id: parent.nonzero? })
end
visit.call(:patch, '/issues/1', 'Soon', issue: { notes: 'Soon', status_id: 2 })
visit.call(:post, '/time_entries', 'Successful creation', time_entry: { issue_id: 1, hours: 1.5, activity_id: TimeEntryActivity.first.id })
visit.call(:put, '/projects/ports/wiki/Wiki', 'Lighthouse', content: { text: 'Lighthouse' })
visit.call(:get, '/search', 'Results (1)', q: 'LIGHTHOUSE')
visit.call(:get, '/issues', 'Dredge', set_filter: 1, group_by: 'status', t: ['spent_hours'], sort: 'parent')
visit.call(:get, '/time_entries/report', 'Häfen', criteria: ['project'], columns: 'month')
%w[activity issues/gantt].each { |page| visit.call(:get, "/projects/ports/#{page}", 'Häfen') }
visit.call(:get, '/projects/ports/issues/report', 'Bug')
visit.call(:delete, '/projects/ports', 'Projects', confirm: 'ports')
abort 'the issues of a deleted project remain' if Issue.any?
