# Fills or browses Redmine, from `rails runner redmine.rb STEP SITE SEED`.
step, _site, seed = ARGV
srand(Integer(seed))
ActionController::Base.allow_forgery_protection = false
ActionMailer::Base.perform_deliveries = false
Rails.logger.level = :error
Setting.notified_events = []
User.current = User.find_by_login('admin')
WORDS = File.readlines("#{__dir__}/words.txt", chomp: true, encoding: 'UTF-8')

def words(most) = WORDS.sample(rand(1..most)).join(' ')
def day = Date.today - rand(-20..200)
def maybe(value) = (value if rand(4).positive?)

def fill_fields
  common = { is_for_all: true, is_filter: true, trackers: Tracker.all }
  IssueCustomField.create!(name: 'Port', field_format: 'list', possible_values: %w[Kiel århus Bergen Ölhafen oslo], searchable: true, **common)
  %w[string int float date user].each { |format| IssueCustomField.create!(name: format, field_format: format, **common) }
end

def fill_project(number, users)
  project = Project.create!(name: "#{words(2)} #{number}", identifier: "p#{number}", description: words(6), is_public: number.odd?)
  project.set_parent!(Project.find(number - 2)) if number > 3
  users.sample(7).each { |user| Member.create!(project: project, principal: user, roles: Role.givable.to_a.sample(rand(1..2))) }
  3.times do |it|
    project.issue_categories.create!(name: "#{words(1)} #{it}")
    project.versions.create!(name: "#{words(1)} #{it}", effective_date: maybe(day))
    News.create!(project: project, author: users.sample, title: words(3), description: words(9), created_on: day)
    WikiPage.new(wiki: project.reload.wiki, title: "#{words(2)} #{it}").save_with_content(WikiContent.new(text: words(20), author: users.sample))
  end
end

def fill_issue(project, users)
  members = project.assignable_users.to_a
  start = day
  fields = [%w[Kiel århus Bergen Ölhafen oslo].sample, words(2), rand(-5..120), rand(400) / 4.0, day, members.sample&.id]
  issue = Issue.create!(
    project: project, tracker_id: rand(1..3), author: users.sample, subject: words(4), description: maybe(words(12)),
    assigned_to: maybe(members.sample), category: maybe(project.issue_categories.sample), fixed_version: maybe(project.versions.sample),
    priority: IssuePriority.all.sample, start_date: start, due_date: maybe(start + rand(30)), estimated_hours: maybe(rand(40) / 4.0),
    done_ratio: 10 * rand(10), is_private: rand(12).zero?, parent_issue_id: (project.issues.open.ids.sort.sample if rand(8).zero?),
    custom_field_values: fields.each_with_index.to_h { |value, index| [index + 1, maybe(value).to_s] }
  )
  Watcher.create!(watchable: issue, user: users.sample) if rand(3).zero?
  rand(3).times do
    TimeEntry.create!(issue: issue, project: project, user: User.current, author: User.current, hours: rand(1..32) / 4.0, spent_on: day,
                      activity: TimeEntryActivity.all.sample, comments: words(2)).update_columns(user_id: users.sample.id)
  end
  Journal.create!(journalized: issue, user: users.sample, notes: words(6), created_on: day) if rand(2).zero?
  issue.update_columns(status_id: rand(1..6), created_on: day, updated_on: day)
end

def fill
  Redmine::DefaultData::Loader.load('en')
  User.current.update_columns(must_change_passwd: false)
  users = Array.new(12) do |it|
    User.create!(login: "#{%w[mate Pilot].sample}#{it}", firstname: words(1), lastname: words(1), mail: "u#{it}@example.com", password: 'Long-enough-1')
  end
  Group.create!(name: 'Crew').users << users.sample(4)
  fill_fields
  (1..6).each { |number| fill_project(number, users) }
  projects = Project.order(:id).to_a
  Issue.transaction { 150.times { fill_issue(projects.sample, users) } }
  40.times { IssueRelation.create(issue_from_id: rand(1..150), issue_to_id: rand(1..150), relation_type: %w[relates blocks].sample) }
end

# Each filter is a field, an operator and values.
ISSUE_FILTERS = [
  %w[status_id *], %w[status_id o], %w[subject ~ HARBOUR], %w[subject !~ cafe], %w[subject ^ a], %w[description !*], %w[assigned_to_id !*],
  %w[assigned_to_role = 3 4], %w[member_of_group *], %w[due_date >t- 60], %w[created_on >t- 90], %w[estimated_hours >< 2 7.5],
  %w[spent_time >= 4], %w[cf_1 = Kiel århus], %w[cf_1 ! oslo], %w[cf_2 ~ ar], %w[cf_3 >= 10], %w[cf_4 <= 50.25], %w[cf_5 <t- 30],
  %w[cf_6 *], %w[relates *], %w[blocks !*], %w[parent_id *], %w[child_id !*], %w[watcher_id = 5 6 7], %w[updated_by = 5 6 7 8],
  %w[last_updated_by ! 5], %w[fixed_version.due_date *], %w[notes ~ a]
].freeze
TIME_FILTERS = [%w[spent_on *], %w[spent_on >t- 90], %w[hours >= 3], %w[comments ~ a], %w[issue.tracker_id = 1 2], %w[issue.cf_1 = Kiel oslo]].freeze

# Yields each filter's query in several orders and groupings.
def each_query(type, filters, times)
  filters.each do |field, operator, *values|
    query = type.new(name: '_', filters: {}, project: [nil, nil, Project.find(2)].sample)
    query.add_filter(field, operator, values.presence || [''])
    raise "#{field} is no valid filter" unless query.has_filter?(field) && query.valid?

    query.totalable_names = query.available_totalable_columns.map(&:name).sample(2)
    times.times do
      query.group_by = [nil, query.groupable_columns.sample.name.to_s].sample
      query.sort_criteria = query.sortable_columns.select { |_, key| key }.keys.sample(rand(1..2)).map { |name| [name, %w[asc desc].sample] }
      query.result_count_by_group
      query.totals
      query.totals_by_group
      yield query
    end
  end
end

def pages
  lists = %w[/my/page /projects /projects?display_type=list /admin/projects /issues /time_entries /news /activity /groups /users/5
             /users?sort=lastname:desc /users?name=a&sort=firstname /issues/auto_complete?q=a /issues/changes.atom /issues/1 /issues/9]
  lists += %w[harbour cafe O%27Brien 100%25 %D0%BC%D0%B0%D1%8F%D0%BA].map { |word| "/search?q=#{word}" }
  lists += [%w[project user], %w[status activity], %w[cf_1 tracker], %w[version category]].zip(%w[year month week month]).map do |criteria, columns|
    "/time_entries/report?#{{ criteria: criteria, columns: columns }.to_query}"
  end
  lists + %w[. roadmap issues/report issues/gantt issues/calendar wiki/date_index settings activity].map { |page| "/projects/p2/#{page}".chomp('/.') }
end

def browse
  [User.current, User.find(5)].each do |user|
    User.current = user
    each_query(IssueQuery, ISSUE_FILTERS, 3) { |query| query.issue_ids(offset: [0, 0, 25].sample, limit: 25) && query.issue_count }
    each_query(IssueQuery, ISSUE_FILTERS.sample(8), 1) { |query| query.issues(limit: 25) }
    each_query(TimeEntryQuery, TIME_FILTERS, 3) { |query| query.results_scope.limit(25).load }
  end
  browser = ActionDispatch::Integration::Session.new(Rails.application)
  browser.post('/login', params: { username: 'admin', password: 'admin' })
  pages.each { |path| browser.get(path) == 200 or abort "#{path}: status #{browser.response.status}" }
end

step == 'fill' ? fill : browse
